#include "table/cache/value_cache.h"

#include <algorithm>
#include <bit>
#include <cstring>
#include <mutex>
#include <utility>
#include <vector>

#include "base/coding.h"
#include "base/huge_buffer.h"
#include "base/prefetch.h"
#include "base/spin_mutex.h"
#include "table/format/memory_reservation.h"

namespace ashlar {
namespace {

constexpr std::size_t kChunkBytes = std::size_t{128} << 10;
// Larger ones would have a chunk almost to themselves.
constexpr std::size_t kLargestRecord = kChunkBytes / 4;
// With fewer in a shard, nothing would stay long enough to be found.
constexpr std::size_t kFewestChunks = 4;
// Of the chunks, for records on probation however many others there are.
constexpr std::size_t kProbationShare = 16;
// Of entries of tables, about; those of value files are larger.
constexpr std::size_t kUsualRecord = 256;
// Two heads of chains for a record, and four marks of what was missed.
constexpr std::size_t kRecordsPerChunk = kChunkBytes / kUsualRecord;
constexpr std::size_t kBookkeepingPerChunk =
    kRecordsPerChunk * (2 * sizeof(uint32_t) + sizeof(uint64_t));

using Pieces = std::initializer_list<std::string_view>;

}  // namespace

class alignas(64) ValueCache::Shard {
 public:
  explicit Shard(MemoryBudget* budget)
      : budget_(budget), bookkeeping_(MemoryUse::kValueCache, budget) {}

  void set_capacity(std::size_t bytes) {
    const std::lock_guard lock(mutex_);
    std::size_t chunks = bytes / (kChunkBytes + kBookkeepingPerChunk);
    if (chunks < kFewestChunks) chunks = 0;
    if (chunks == most_chunks_) return;
    // All that is ever allocated but the chunks: a read must not fail for want of a place here.
    const std::size_t heads = std::bit_floor(2 * kRecordsPerChunk * chunks);
    // To make it anew takes a look at each record: not for every little that comes and goes.
    const bool same = heads <= chains_.size() && chains_.size() <= 3 * kRecordsPerChunk * chunks;
    if (same) chunks = std::min(chunks, (bytes - bookkeeping_.bytes()) / kChunkBytes);
    std::vector<uint32_t> chains(same ? 0 : heads, kNowhere);
    std::vector<uint64_t> missed(same ? 0 : heads / 2, 0);
    chunks_.reserve(chunks);
    log_.reserve(chunks);
    probation_.reserve(chunks);
    most_chunks_ = chunks;
    while (chunk_count() > chunks) {
      chunks_[forget_oldest(probation_.size() > probation_share() ? probation_ : log_)] = {};
    }
    if (!same) use_index(std::move(chains), std::move(missed));
  }

  bool find(const Name& name, std::string* record) {
    const std::lock_guard lock(mutex_);
    if (most_chunks_ == 0) return false;
    prefetch_line(&marks_of(name.subject));  // for offer()
    const uint32_t at = place_of(name);
    if (at == kNowhere) {
      ++misses_;
      return false;
    }
    ++hits_;
    Header header = header_at(at);
    record->assign(bytes_at(at) + sizeof(Header), header.bytes);
    if (header.on_probation) {
      outdate(at, header);
      append({.name = name, .bytes = header.bytes}, {*record});
    } else if (!header.found) {
      header.found = true;
      store(bytes_at(at), header);
    }
    return true;
  }

  bool has(const Name& name) {
    const std::lock_guard lock(mutex_);
    return most_chunks_ > 0 && place_of(name) != kNowhere;
  }

  bool offer(const Name& name, Occasion occasion, Pieces pieces) {
    std::size_t bytes = 0;
    for (const std::string_view piece : pieces) bytes += piece.size();
    if (bytes > kLargestRecord) return false;
    const std::lock_guard lock(mutex_);
    if (most_chunks_ == 0) return false;
    if (place_of(name) != kNowhere) return true;
    Header header{.name = name, .bytes = static_cast<uint32_t>(bytes)};
    if (!make_way_for_version(name.subject) && !was_missed(name.subject)) {
      if (occasion != Occasion::kWritten) note_missed(name.subject, bytes);
      header.on_probation = occasion == Occasion::kBypassed;
      if (header.on_probation) append(header, pieces);
      return false;
    }
    append(header, pieces);
    return true;
  }

  void add_to(Statistics* statistics) const {
    const std::lock_guard lock(mutex_);
    statistics->hits += hits_;
    statistics->misses += misses_;
    statistics->records += records_;
    statistics->bytes += chunk_count() * kChunkBytes + bookkeeping_.bytes();
  }

 private:
  // Of the space in all chunks, in units of eight bytes: a record's header, with the record behind.
  static constexpr uint32_t kNowhere = UINT32_MAX;
  struct Header {
    Name name;
    uint32_t next = kNowhere;  // in its chain
    uint32_t bytes = 0;
    bool found = false;     // since it was appended
    bool outdated = false;  // and in no chain any more
    bool on_probation = false;
  };
  struct Chunk {
    HugeBuffer memory;
    std::size_t used = 0;
  };
  using Log = std::vector<uint32_t>;  // numbers of chunks, the oldest first

  std::size_t chunk_count() const { return log_.size() + probation_.size(); }
  char* bytes_at(uint32_t at) {
    const std::size_t place = std::size_t{at} * 8;
    return chunks_[place / kChunkBytes].memory.data() + place % kChunkBytes;
  }
  Header header_at(uint32_t at) { return load<Header>(bytes_at(at)); }
  static uint32_t place_in(uint32_t chunk, std::size_t bytes) {
    return static_cast<uint32_t>((chunk * kChunkBytes + bytes) / 8);
  }
  static std::size_t room_for(std::size_t bytes) {
    return (sizeof(Header) + bytes + 7) & ~std::size_t{7};
  }
  uint32_t& chain_of(uint64_t hash) { return chains_[(hash >> 8) & (chains_.size() - 1)]; }

  uint32_t place_of(const Name& name) {
    uint32_t at = chain_of(name.subject);
    while (at != kNowhere) {
      const Header header = header_at(at);
      if (header.name == name) break;
      at = header.next;
    }
    return at;
  }

  // Whether there is a record of this subject. One stays for whoever reads an older state, but has
  // to be found anew to get a second chance; with more, chains would grow with each version.
  bool make_way_for_version(uint64_t subject) {
    bool is_here = false;
    for (uint32_t at = chain_of(subject); at != kNowhere;) {
      Header header = header_at(at);
      if (header.name.subject == subject) {
        header.found = false;
        store(bytes_at(at), header);
        if (std::exchange(is_here, true)) outdate(at, header);
      }
      at = header.next;
    }
    return is_here;
  }

  void outdate(uint32_t at, Header header) {
    header.outdated = true;
    store(bytes_at(at), header);
    unlink(at, header);
    --records_;
  }

  void link(uint32_t at, Header* header) {
    uint32_t& chain = chain_of(header->name.subject);
    header->next = chain;
    store(bytes_at(at), *header);
    chain = at;
  }

  void unlink(uint32_t at, const Header& header) {
    uint32_t before = kNowhere;
    for (uint32_t here = chain_of(header.name.subject); here != at; here = header_at(here).next) {
      before = here;
    }
    if (before == kNowhere) {
      chain_of(header.name.subject) = header.next;
      return;
    }
    Header changed = header_at(before);
    changed.next = header.next;
    store(bytes_at(before), changed);
  }

  // Four marks of 16 bits share a place, the youngest in the low bits.
  uint64_t& marks_of(uint64_t hash) { return missed_[(hash >> 8) & (missed_.size() - 1)]; }
  static uint64_t mark_of(uint64_t hash) { return (hash >> 48) | 1; }
  // There are marks for a few times as many usual records as fit in. Once all chunks are in use,
  // a larger one makes more of them go: else nearly all would have been missed before.
  void note_missed(uint64_t hash, std::size_t bytes) {
    const std::size_t marks = chunk_count() == most_chunks_ ? bytes / kUsualRecord : 1;
    for (std::size_t i = 1; i < marks; ++i) {
      missed_[forgetting_++ & (missed_.size() - 1)] <<= 16;
    }
    marks_of(hash) = marks_of(hash) << 16 | mark_of(hash);
  }
  // Not long ago.
  bool was_missed(uint64_t hash) {
    for (int shift = 0; shift < 64; shift += 16) {
      if ((marks_of(hash) >> shift & 0xffff) == mark_of(hash)) return true;
    }
    return false;
  }

  // But for those that are outdated.
  template <typename Visit>
  void for_each_record(uint32_t chunk, const Visit& visit) {
    for (std::size_t used = 0; used < chunks_[chunk].used;) {
      const uint32_t at = place_in(chunk, used);
      const Header header = header_at(at);
      used += room_for(header.bytes);
      if (!header.outdated) visit(at, header);
    }
  }

  void use_index(std::vector<uint32_t> chains, std::vector<uint64_t> missed) {
    chains_ = std::move(chains);
    missed_ = std::move(missed);
    bookkeeping_.set(chains_.size() * sizeof(uint32_t) + missed_.size() * sizeof(uint64_t));
    for (const Log* log : {&probation_, &log_}) {
      for (const uint32_t chunk : *log) {
        for_each_record(chunk, [this](uint32_t at, Header header) { link(at, &header); });
      }
    }
  }

  void append(Header header, Pieces pieces) {
    const std::size_t room = room_for(header.bytes);
    Log& log = header.on_probation ? probation_ : log_;
    const bool is_full = log.empty() || chunks_[log.back()].used + room > kChunkBytes;
    if (is_full && !(header.on_probation ? make_room_on_probation() : make_room())) return;
    Chunk& chunk = chunks_[log.back()];
    const uint32_t at = place_in(log.back(), chunk.used);
    chunk.used += room;
    char* to = bytes_at(at) + sizeof(Header);
    for (const std::string_view piece : pieces) to = std::copy(piece.begin(), piece.end(), to);
    link(at, &header);
    ++records_;
  }

  std::size_t probation_share() const { return most_chunks_ / kProbationShare; }

  // For any record, at the end of log_. False if there is no memory.
  bool make_room() {
    if (chunk_count() < most_chunks_) return add_chunk(log_);
    if (probation_.size() > probation_share()) {
      log_.push_back(forget_oldest(probation_));
    } else {
      empty_oldest();
    }
    return true;
  }

  // The same at the end of probation_, which the smallest caches do without.
  bool make_room_on_probation() {
    if (probation_share() == 0) return false;
    if (chunk_count() < most_chunks_) return add_chunk(probation_);
    const bool lacks_share = probation_.size() < probation_share();
    probation_.push_back(forget_oldest(lacks_share ? log_ : probation_));
    return true;
  }

  // Makes the oldest chunk the youngest, with what of it was found. At most half of it stays, so
  // that there is room in it.
  void empty_oldest() {
    std::rotate(log_.begin(), log_.begin() + 1, log_.end());
    const uint32_t number = log_.back();
    std::size_t kept = 0;
    for_each_record(number, [&](uint32_t at, Header header) {
      unlink(at, header);
      const std::size_t room = room_for(header.bytes);
      if (!header.found || kept + room > kChunkBytes / 2) {
        --records_;
        return;
      }
      const uint32_t to = place_in(number, kept);
      std::memmove(bytes_at(to), bytes_at(at), room);
      header.found = false;
      link(to, &header);
      kept += room;
    });
    chunks_[number].used = kept;
  }

  // False if there is no memory.
  bool add_chunk(Log& log) {
    Result<HugeBuffer> memory = HugeBuffer::allocate(kChunkBytes, MemoryUse::kValueCache, budget_);
    if (!memory.ok()) return false;
    uint32_t number = 0;
    while (number < chunks_.size() && chunks_[number].memory) ++number;
    if (number == chunks_.size()) chunks_.emplace_back();
    chunks_[number] = {std::move(memory).value(), 0};
    log.push_back(number);
    return true;
  }

  // Returns that chunk, which is empty then, and in no log.
  uint32_t forget_oldest(Log& log) {
    const uint32_t oldest = log.front();
    log.erase(log.begin());
    for_each_record(oldest, [&](uint32_t at, const Header& header) {
      unlink(at, header);
      --records_;
    });
    chunks_[oldest].used = 0;
    return oldest;
  }

  MemoryBudget* const budget_;
  mutable SpinMutex mutex_;
  std::size_t most_chunks_ = 0;
  std::vector<Chunk> chunks_;  // those in the logs, and empty places
  Log log_;
  Log probation_;
  std::vector<uint32_t> chains_;
  std::vector<uint64_t> missed_;
  std::size_t forgetting_ = 0;  // counts the places of missed_ that had to give up a mark
  MemoryReservation bookkeeping_;
  uint64_t records_ = 0;
  uint64_t hits_ = 0;
  uint64_t misses_ = 0;
};

ValueCache::ValueCache(MemoryBudget* budget) {
  for (auto& shard : shards_) shard = std::make_unique<Shard>(budget);
}

ValueCache::~ValueCache() = default;

std::size_t ValueCache::least_capacity() {
  return kShards * kFewestChunks * (kChunkBytes + kBookkeepingPerChunk);
}

void ValueCache::set_capacity(std::size_t bytes) {
  for (const auto& shard : shards_) shard->set_capacity(bytes / kShards);
  has_capacity_.store(bytes > 0, std::memory_order_relaxed);
}

ValueCache::Shard& ValueCache::shard_of(uint64_t hash) const {
  return *shards_[hash % kShards];
}

bool ValueCache::find(const Name& name, std::string* record) {
  return shard_of(name.subject).find(name, record);
}

bool ValueCache::has(const Name& name) const {
  return shard_of(name.subject).has(name);
}

bool ValueCache::offer(const Name& name, Occasion occasion, Pieces pieces) {
  return shard_of(name.subject).offer(name, occasion, pieces);
}

ValueCache::Statistics ValueCache::statistics() const {
  Statistics statistics;
  for (const auto& shard : shards_) shard->add_to(&statistics);
  return statistics;
}

}  // namespace ashlar
