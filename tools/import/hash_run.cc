#include "tools/import/hash_run.h"

#include <algorithm>

#include "base/try.h"

namespace ashlar::tools {

class HashRun::Reader {
 public:
  explicit Reader(const HashRun& run) : run_(run) {}

  // 0 before the first advance(), and at the end.
  uint64_t hash() const { return block_.empty() ? 0 : block_[at_]; }
  Status advance() {
    if (++at_ < block_.size()) return {};
    first_ += block_.size();
    at_ = 0;
    return run_.read_block(first_, &block_);
  }

 private:
  const HashRun& run_;
  std::vector<uint64_t> block_;
  uint64_t first_ = 0;
  std::size_t at_ = 0;
};

Result<std::unique_ptr<HashRun>> HashRun::merge(const HashRun& first, const HashRun& second) {
  auto merged = std::make_unique<HashRun>();
  Reader a(first);
  Reader b(second);
  for (uint64_t hash = 0;;) {
    if (a.hash() == hash) ASHLAR_TRY(a.advance());
    if (b.hash() == hash) ASHLAR_TRY(b.advance());
    hash = a.hash() == 0 || (b.hash() != 0 && b.hash() < a.hash()) ? b.hash() : a.hash();
    if (hash == 0) return merged;
    ASHLAR_TRY(merged->append(hash));
  }
}

Status HashRun::append(uint64_t hash) {
  if (size() % kBlockHashes == 0) fences_.push_back(hash);
  return spool_.append({reinterpret_cast<const char*>(&hash), sizeof hash});
}

Result<bool> HashRun::contains(uint64_t hash) const {
  const auto blocks =
      static_cast<uint64_t>(std::ranges::upper_bound(fences_, hash) - fences_.begin());
  if (blocks == 0) return false;
  std::vector<uint64_t> block;
  ASHLAR_TRY(read_block((blocks - 1) * kBlockHashes, &block));
  return std::ranges::binary_search(block, hash);
}

Status HashRun::read_block(uint64_t first, std::vector<uint64_t>* block) const {
  block->resize(std::min<uint64_t>(kBlockHashes, size() - first));
  return spool_.read(first * sizeof(uint64_t), reinterpret_cast<char*>(block->data()),
                     block->size() * sizeof(uint64_t));
}

}  // namespace ashlar::tools
