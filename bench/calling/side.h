// The calls that callbench times, and the documents that they work on.
#pragma once

#include <cstdint>
#include <memory>
#include <span>
#include <string>
#include <string_view>
#include <vector>

namespace callbench {

inline constexpr std::string_view kPrefix = "user:";
inline constexpr int kPageRows = 20;

// The JSON text of each document, by its `id`.
using Documents = std::vector<std::string>;
using Ids = std::span<const int64_t>;

// Prints the message and ends the program.
[[noreturn]] void fail(std::string_view message);

std::string key_of(int64_t id);
int64_t id_of(std::string_view key);
std::string email_of(int64_t id);
std::string city_of(int64_t id);
inline int64_t age_of(int64_t id) {
  return 18 + id % 60;
}
// The integer in the first member of a JSON text that has this quoted name.
int64_t member_of(std::string_view json, std::string_view quoted_name);
std::string with_visits(std::string_view json, int64_t visits);

// One database, reached through one API. A read returns its checksum, which is the sum of the ids
// that it has read unless its comment names another. The C API lacks get_many and the feed.
class Side {
 public:
  virtual ~Side() = default;

  virtual int64_t get(int64_t id) = 0;
  virtual int64_t get_many(Ids) { return 0; }
  virtual void set(int64_t id, int64_t visits) = 0;
  virtual void batch(Ids ids, int64_t visits) = 0;
  virtual void patch(int64_t id) = 0;
  virtual int64_t find_one(int64_t id) = 0;
  virtual int64_t page(int64_t id) = 0;
  virtual int64_t scan() = 0;
  virtual int64_t filter(int64_t id) = 0;
  // These two return their count.
  virtual int64_t count() = 0;
  virtual int64_t count_where(int64_t id) = 0;
  // Returns the sum of all groups' counts and sums.
  virtual int64_t group() = 0;
  // Returns the new `visits`.
  virtual int64_t transaction(int64_t id) = 0;
  // Whether transactions are synced from now on.
  virtual void set_synced(bool is_synced) = 0;

  // read_feed() reads the sets since open_feed() or its own last call, which are `count`.
  virtual void open_feed() {}
  virtual int64_t read_feed(int) { return 0; }
  virtual void close_feed() {}
};

// Each creates a database at `path`, and loads the documents, which must outlive it.
std::unique_ptr<Side> make_struct_side(const std::string& path, const Documents& documents);
std::unique_ptr<Side> make_cpp_side(const std::string& path, const Documents& documents);
std::unique_ptr<Side> make_c_side(const std::string& path, const Documents& documents);
std::unique_ptr<Side> make_sqlite_side(const std::string& path, const Documents& documents);

}  // namespace callbench
