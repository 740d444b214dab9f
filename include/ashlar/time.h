// A point in time, as documents and keys store it.
//
//   struct Job { std::string name; ashlar::Time due; };
//   db.add("job:", Job{"mail", std::chrono::system_clock::now() + 5min});
//   db.find<Job>("job:", {{"due", {{"$lte", ashlar::Time::now()}}}});
#pragma once

#include <chrono>
#include <compare>
#include <iosfwd>
#include <string>

#include "ashlar/arguments.h"
#include "ashlar/result.h"

#pragma GCC visibility push(default)
namespace ashlar {

// A time in UTC, rounded down to the millisecond. In JSON it is the text that Python and Node store
// for their times, "2026-05-04T07:00:00.000Z", which sorts by time. That form has the years 1 to
// 9999, so an earlier or later time, such as sys_seconds::max(), becomes the first or last of them.
class Time {
 public:
  using Point = std::chrono::sys_time<std::chrono::milliseconds>;

  constexpr Time() = default;  // the start of 1970
  template <typename Duration>
  constexpr Time(std::chrono::sys_time<Duration> point)  // NOLINT(google-explicit-constructor)
      : point_(limited(point, kFirst, kLast)) {}

  static Time now() { return std::chrono::system_clock::now(); }
  static constexpr Time min() { return kFirst; }
  static constexpr Time max() { return kLast; }
  // Reads RFC 3339 with any offset: "2026-05-04T09:00:00+02:00".
  //   kInvalidArgument  it is no such text, or has no offset.
  static Result<Time> parse(argument_internal::Text text);
  std::string to_string() const;

  constexpr Point time_point() const { return point_; }
  // The system clock may have only the years 1678 to 2261; other times become its limits.
  constexpr operator std::chrono::system_clock::time_point() const {  // NOLINT(google-explicit-*)
    using Clock = std::chrono::system_clock::time_point;
    return limited(point_, std::chrono::ceil<Point::duration>(Clock::min()),
                   std::chrono::floor<Point::duration>(Clock::max()));
  }

  friend constexpr auto operator<=>(const Time&, const Time&) = default;
  friend constexpr std::chrono::milliseconds operator-(Time later, Time earlier) {
    return later.point_ - earlier.point_;
  }
  template <typename Count, typename Unit>
  constexpr Time operator+(std::chrono::duration<Count, Unit> span) const {
    return point_ + limited(span);
  }
  template <typename Count, typename Unit>
  constexpr Time operator-(std::chrono::duration<Count, Unit> span) const {
    return point_ - limited(span);
  }
  constexpr Time& operator+=(auto span) { return *this = *this + span; }
  constexpr Time& operator-=(auto span) { return *this = *this - span; }
  template <typename Traits>
  friend auto& operator<<(std::basic_ostream<char, Traits>& out, const Time& time) {
    return out << time.to_string();
  }

#ifdef __cpp_exceptions
  // nlohmann-json calls these.
  template <typename AnyJson>
  friend void to_json(AnyJson& json, const Time& time) {
    json = time.to_string();
  }
  template <typename AnyJson>
  friend void from_json(const AnyJson& json, Time& time) {
    const Result<Time> parsed = parse(json.template get<std::string>());
    // The exception of any other value that does not fit its type.
    if (!parsed.ok())
      throw AnyJson::type_error::create(302, std::string(parsed.status().message()), &json);
    time = *parsed;
  }
#endif

 private:
  static constexpr Point kFirst{std::chrono::milliseconds(-62'135'596'800'000)};
  static constexpr Point kLast{std::chrono::milliseconds(253'402'300'799'999)};

  // Compares in floating point, because converting a distant time to milliseconds overflows.
  template <typename Duration>
  static constexpr Point limited(std::chrono::sys_time<Duration> point, Point first, Point last) {
    const std::chrono::sys_time<std::chrono::duration<double, std::milli>> rough = point;
    if (rough < first) return first;
    return rough > last ? last : std::chrono::floor<Point::duration>(point);
  }
  template <typename Count, typename Unit>
  static constexpr Point::duration limited(std::chrono::duration<Count, Unit> span) {
    const std::chrono::sys_time<decltype(span)> point(span);
    return limited(point, Point(kFirst - kLast), Point(kLast - kFirst)).time_since_epoch();
  }

  Point point_{};
};

}  // namespace ashlar
#pragma GCC visibility pop
