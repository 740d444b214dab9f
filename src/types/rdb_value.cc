#include "types/rdb_value.h"

#include <algorithm>
#include <bit>
#include <cmath>
#include <cstdlib>
#include <limits>
#include <utility>

#include "types/rdb_packed.h"

namespace ashlar::redis::rdb {
namespace {

// A collection other than a stream is a sequence of nodes: packed strings, or single elements.
struct Layout {
  Type encoding;
  KeyType type;
  Packing packing = Packing::kNone;
  bool counts_nodes = true;  // otherwise there is one
};

constexpr Layout kLayouts[] = {
    {Type::kList, KeyType::kList},
    {Type::kListZiplist, KeyType::kList, Packing::kZiplist, false},
    {Type::kListOfZiplists, KeyType::kList, Packing::kZiplist},
    {Type::kListOfListpacks, KeyType::kList, Packing::kListpack},
    {Type::kSet, KeyType::kSet},
    {Type::kIntset, KeyType::kSet, Packing::kIntset, false},
    {Type::kSetListpack, KeyType::kSet, Packing::kListpack, false},
    {Type::kSortedSet, KeyType::kSortedSet},
    {Type::kSortedSetWithTextScores, KeyType::kSortedSet},
    {Type::kSortedSetZiplist, KeyType::kSortedSet, Packing::kZiplist, false},
    {Type::kSortedSetListpack, KeyType::kSortedSet, Packing::kListpack, false},
    {Type::kHash, KeyType::kHash},
    {Type::kHashZiplist, KeyType::kHash, Packing::kZiplist, false},
    {Type::kHashListpack, KeyType::kHash, Packing::kListpack, false},
    {Type::kHashWithDeadlines, KeyType::kHash},
    {Type::kHashListpackWithDeadlines, KeyType::kHash, Packing::kListpack, false},
    {Type::kValkeyHashWithDeadlines, KeyType::kHash},
};

double score_of(const std::string& text) {
  char* end = nullptr;
  const double score = std::strtod(text.c_str(), &end);
  const bool is_whole = !text.empty() && end == text.data() + text.size();
  return is_whole ? score : std::numeric_limits<double>::quiet_NaN();
}

class NodeReader final : public ElementReader {
 public:
  NodeReader(Input* input, const Layout& layout) : input_(*input), layout_(layout) {
    if (is(Type::kHashWithDeadlines) || is(Type::kHashListpackWithDeadlines)) {
      first_deadline_ms_ = input_.little_endian(8);
    }
    nodes_left_ = layout.counts_nodes ? input_.length() : 1;
  }

  bool next(Element* element) override {
    while (!packed_ || !packed_->has_more()) {
      if (nodes_left_ == 0 || !input_.ok()) return false;
      --nodes_left_;
      packed_.reset();
      if (!starts_packed_node()) {
        read_plain(element);
        return is_sound(*element);
      }
      packed_.emplace(&input_, layout_.packing);
    }
    read_packed(*packed_, element);
    return is_sound(*element);
  }

  void skip() override {
    const bool has_pairs = layout_.type == KeyType::kHash || layout_.type == KeyType::kSortedSet;
    const uint64_t width = is(Type::kHashListpackWithDeadlines) ? 3 : (has_pairs ? 2 : 1);
    for (Element element; next(&element);) {
      if (packed_ && packed_->skip_rest() % width != 0) input_.fail("an element is incomplete");
    }
  }

 private:
  bool is(Type encoding) const { return layout_.encoding == encoding; }

  bool starts_packed_node() {
    constexpr uint64_t kPlainNode = 1;
    constexpr uint64_t kPackedNode = 2;
    if (!is(Type::kListOfListpacks)) return layout_.packing != Packing::kNone;
    const uint64_t container = input_.length();
    if (container != kPlainNode && container != kPackedNode) input_.fail("a list is malformed");
    return container == kPackedNode;
  }

  bool is_sound(const Element& element) {
    if (std::isnan(element.score)) input_.fail("a score is not a number");
    return input_.ok();
  }

  double read_score() {
    if (is(Type::kSortedSet)) return std::bit_cast<double>(input_.little_endian(8));
    // The three greatest lengths stand for NaN and the infinities.
    const unsigned length = input_.byte();
    if (length < 253) return score_of(input_.bytes(length));
    return score_of(length == 253 ? "nan" : (length == 254 ? "inf" : "-inf"));
  }

  void read_plain(Element* element) {
    *element = {};
    if (const uint64_t offset = is(Type::kHashWithDeadlines) ? input_.length() : 0; offset != 0) {
      element->expires_at_ms = std::max<uint64_t>(first_deadline_ms_ + offset - 1, 1);
    }
    element->texts.push_back(input_.string());
    if (layout_.type == KeyType::kHash) element->texts.push_back(input_.string());
    if (layout_.type == KeyType::kSortedSet) element->score = read_score();
    if (is(Type::kValkeyHashWithDeadlines)) {
      const auto at_ms = static_cast<int64_t>(input_.little_endian(8));
      if (at_ms != -1) element->expires_at_ms = static_cast<uint64_t>(std::max<int64_t>(at_ms, 1));
    }
  }

  void read_packed(PackedReader& packed, Element* element) const {
    *element = {};
    element->texts.emplace_back(packed.next());
    if (layout_.type == KeyType::kHash) element->texts.emplace_back(packed.next());
    if (layout_.type == KeyType::kSortedSet) element->score = score_of(std::string(packed.next()));
    if (is(Type::kHashListpackWithDeadlines)) {
      element->expires_at_ms = static_cast<uint64_t>(packed.next_integer());
    }
  }

  Input& input_;
  const Layout layout_;
  uint64_t first_deadline_ms_ = 0;
  uint64_t nodes_left_ = 0;
  std::optional<PackedReader> packed_;
};

// What precedes each item that a module has saved.
enum ModuleItem : uint64_t { kModuleEnd, kSigned, kUnsigned, kFloat, kDouble, kModuleString };
// A module's id is its name, in nine digits of six bits, and then the version of its encoding.
constexpr unsigned kModuleVersionBits = 10;

std::string module_name(uint64_t id) {
  constexpr std::string_view kDigits =
      "ABCDEFGHIJKLMNOPQRSTUVWXYZabcdefghijklmnopqrstuvwxyz0123456789-_";
  std::string name;
  for (unsigned shift = 58; shift >= kModuleVersionBits; shift -= 6)
    name += kDigits[(id >> shift) & 63];
  return name;
}

// `item` is the first one's kind.
void skip_module_items(Input& input, uint64_t item) {
  for (; item != kModuleEnd; item = input.length()) {
    if (item == kSigned || item == kUnsigned) {
      input.length();
    } else if (item == kFloat || item == kDouble) {
      input.little_endian(item == kFloat ? 4 : 8);
    } else if (item == kModuleString) {
      input.string();
    } else {
      input.fail("the data of a module is malformed");
    }
  }
}

Value read_module_value(Input& input) {
  const uint64_t id = input.length();
  Value value{KeyType::kNone, module_name(id)};
  uint64_t item = input.length();
  // Version 0 is a tree of items, which begins with a number.
  if (value.text == "ReJSON-RL" && item == kModuleString) {
    value = {KeyType::kString, input.string()};
    item = input.length();
  }
  skip_module_items(input, item);
  return value;
}

Value skip_array(Input& input) {
  uint64_t count = input.length();
  if (const bool has_insertion_index = input.length() != 0; has_insertion_index) input.length();
  for (; count > 0 && input.ok(); --count) {
    input.length();  // the index
    const uint64_t tag = input.length();
    if (tag == 1 || tag == 2) {
      input.little_endian(8);
    } else {
      input.string();
    }
  }
  return {KeyType::kNone, "array"};
}

// Valkey and Redis have given different meanings to the same numbers.
bool is_of_version(Type type, unsigned version) {
  if (type <= Type::kStreamWithActiveTimes) return true;
  return (type == Type::kValkeyHashWithDeadlines) == (version >= kValkey9Version);
}

}  // namespace

std::string skip_module_data(Input& input) {
  std::string name = module_name(input.length());
  skip_module_items(input, input.length());
  return name;
}

Value read_value(Input& input, Type type, unsigned version) {
  using enum Type;
  if (is_of_version(type, version)) {
    if (type == kString) return {KeyType::kString, input.string()};
    if (type == kModule) return read_module_value(input);
    if (type == kArray) return skip_array(input);
    for (const Layout& layout : kLayouts) {
      if (layout.encoding != type) continue;
      return {layout.type, {}, std::make_unique<NodeReader>(&input, layout)};
    }
    if (type == kStream || type == kStreamWithCounters || type == kStreamWithActiveTimes ||
        type == kStreamWithProducers || type == kStreamWithReleases) {
      return {KeyType::kStream, {}, read_stream(input, type)};
    }
  }
  input.fail(Status::unsupported("the type " + std::to_string(static_cast<unsigned>(type)) +
                                 " of RDB version " + std::to_string(version) + " is unknown"));
  return {};
}

}  // namespace ashlar::redis::rdb
