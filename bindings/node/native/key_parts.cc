// The native side of lib/key_parts.js, which explains the tags.
#include <charconv>

#include "addon.h"
#include "ashlar/key.h"

namespace ashlar::node {
namespace {

template <typename Integer>
Integer integer_in(std::string_view digits) {
  Integer value = 0;
  if (std::from_chars(digits.data(), digits.data() + digits.size(), value).ec != std::errc())
    require(Status::invalid_argument("an integer in a key must fit into 64 bits"));
  return value;
}

KeyPart untagged(std::string_view part) {
  const std::string_view rest = part.substr(1);
  if (part[0] == 's') return std::string(rest);
  if (part[0] == 't') return Time::Point(std::chrono::milliseconds(integer_in<int64_t>(rest)));
  if (rest.starts_with('-')) return integer_in<int64_t>(rest);
  return integer_in<uint64_t>(rest);
}

std::string tagged(const KeyPart& part) {
  if (const auto* text = std::get_if<std::string>(&part)) return "s" + *text;
  if (const auto* number = std::get_if<int64_t>(&part)) return "i" + std::to_string(*number);
  if (const auto* large = std::get_if<uint64_t>(&part)) return "i" + std::to_string(*large);
  return "t" + std::to_string((std::get<Time>(part) - Time()).count());
}

// (parts)
napi_value join_parts(const Call& call) {
  std::vector<KeyPart> parts;
  for (const std::string& part : call[0].byte_strings()) parts.push_back(untagged(part));
  return call.js.text(join_key(parts));
}

// (key)
napi_value parse_parts(const Call& call) {
  return call.js.array(require(parse_key(call[0].bytes())),
                       [&](const KeyPart& part) { return call.js.text(tagged(part)); });
}

}  // namespace

std::span<const Export> key_part_exports() {
  static constexpr Export kExports[] = {{"joinKey", join_parts}, {"parseKey", parse_parts}};
  return kExports;
}

}  // namespace ashlar::node
