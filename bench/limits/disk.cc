#include <fcntl.h>
#include <sys/mman.h>
#include <unistd.h>

#include <cstring>
#include <filesystem>
#include <functional>
#include <future>
#include <vector>

#include "harness/files.h"
#include "harness/latencies.h"
#include "harness/random.h"
#include "limits/limits.h"
#include "limits/timing.h"

namespace kvb {
namespace {

constexpr std::size_t kRecordBytes = 132;
constexpr std::size_t kPageBytes = 4096;
constexpr std::size_t kPieceBytes = std::size_t{1} << 20;
constexpr int kAnew = O_RDWR | O_CREAT | O_TRUNC;
constexpr double kRepeatedS = 2;

Latencies repeat(const std::function<void()>& call) {
  Latencies calls;
  for (const double end_s = now_s() + kRepeatedS; now_s() < end_s;) {
    const uint64_t start = now_ticks();
    call();
    calls.add(now_ticks() - start);
  }
  return calls;
}

void print_rate(std::string_view what, const Latencies& calls) {
  print_limit(what, calls.count() / kRepeatedS,
              fmt::format("a second (p50 {:.0f} us, p99 {:.0f} us, max {:.1f} ms)",
                          calls.quantile_ns(0.5) / 1e3, calls.quantile_ns(0.99) / 1e3,
                          calls.longest_ns() / 1e6));
}

// A file that is written in many ways, and removed.
class Probe {
 public:
  Probe(std::string path, std::size_t pieces) : path_(std::move(path)), pieces_(pieces) {
    Random random(1);
    std::generate_n(piece_.data(), kPieceBytes, [&] { return random.next(); });
  }
  ~Probe() { unlink(path_.c_str()); }

  void write_all(std::string_view what, int flags) const {
    const OpenFile file(path_, kAnew | flags);
    const double start_s = now_s();
    write_pieces(file, pieces_);
    const double written_s = now_s();
    fdatasync(file.descriptor());
    print_limit(what, pieces_ * kPieceBytes / 1e6 / (now_s() - start_s),
                fmt::format("MB/s ({:.2f} s of it in fdatasync)", now_s() - written_s));
  }

  // This and the next: behind write_all().
  void read_all(std::string_view what, int flags) const {
    const OpenFile file(path_, O_RDONLY | flags);
    file.uncache();
    const auto read = [&](std::size_t i) {
      file.read_at(i * kPieceBytes, kPieceBytes, piece_.data());
    };
    print_limit(what, kPieceBytes * 1e3 / mean_ns(pieces_, read), "MB/s");
  }

  void read_at_random(int threads) const {
    const auto read = [this](int seed) {
      const OpenFile file(path_, O_RDONLY | O_DIRECT);
      const Mapping page(kPageBytes);
      const std::size_t pages = pieces_ * kPieceBytes / kPageBytes;
      Random random(seed);
      return repeat(
          [&] { file.read_at(random.below(pages) * kPageBytes, kPageBytes, page.data()); });
    };
    std::vector<std::future<Latencies>> readers;
    for (int i = 0; i < threads; ++i) readers.push_back(std::async(std::launch::async, read, i));
    Latencies calls;
    for (auto& reader : readers) calls.add(reader.get());
    print_rate(fmt::format("random 4 KiB read, O_DIRECT, {} at once", threads), calls);
  }

  void append(std::string_view what, int (*sync)(int)) const {
    const OpenFile file(path_, kAnew);
    print_rate(what, repeat([&] {
                 file.write({piece_.data(), kRecordBytes});
                 sync(file.descriptor());
               }));
  }

  // Round and round in a file that was written before; by fdatasync(), unless `flags` see to that.
  void write_over(std::string_view what, std::size_t bytes, int flags) const {
    constexpr std::size_t kPieces = 64;
    const OpenFile file(path_, kAnew | flags);
    write_pieces(file, kPieces);
    fsync(file.descriptor());
    std::size_t writes = 0;
    print_rate(what, repeat([&] {
                 if (writes++ % (kPieces * kPieceBytes / bytes) == 0)
                   lseek(file.descriptor(), 0, SEEK_SET);
                 file.write({piece_.data(), bytes});
                 if ((flags & O_DSYNC) == 0) fdatasync(file.descriptor());
               }));
  }

  void append_unsynced() const {
    const OpenFile file(path_, kAnew);
    const auto write = [&](std::size_t) { file.write({piece_.data(), kRecordBytes}); };
    print_limit("append 132 B with write() (page cache)", best_mean_ns(1'000'000, write), "ns");
  }

  void use_system_cache() const {
    constexpr std::size_t kBytes = 256 * kPieceBytes;
    constexpr std::size_t kPages = kBytes / kPageBytes;
    const OpenFile file(path_, kAnew);
    file.allocate(kBytes);
    const Mapping written(kBytes, &file);
    const auto copy = [&](std::size_t i) {
      std::memcpy(written.data() + i * kRecordBytes, piece_.data() + i % kPageBytes, kRecordBytes);
    };
    for (const char* when : {"first touch", "pages dirty already"}) {
      print_limit(fmt::format("append 132 B into a shared mapping, {}", when),
                  mean_ns(kBytes / kRecordBytes, copy), "ns");
    }
    const auto read = [&](std::size_t i) {
      file.read_at(scramble(i) % kPages * kPageBytes, kPageBytes, piece_.data());
    };
    print_limit("pread 4 KiB from the page cache", best_mean_ns(200'000, read), "ns");
    const Mapping untouched(kBytes, &file);
    madvise(untouched.data(), kBytes, MADV_RANDOM);
    const auto touch = [&](std::size_t i) { use(untouched.data()[i * kPageBytes]); };
    print_limit("minor fault of a mapped, cached page", mean_ns(kPages, touch), "ns");
  }

 private:
  void write_pieces(const OpenFile& file, std::size_t count) const {
    for (std::size_t i = 0; i < count; ++i) file.write({piece_.data(), kPieceBytes});
  }

  const std::string path_;
  const std::size_t pieces_;
  const Mapping piece_{kPieceBytes};
};

}  // namespace

void print_disk_limits(const std::string& folder, double scale) {
  std::filesystem::create_directories(folder);
  const Probe probe(folder + "/limits.dat", static_cast<std::size_t>(1024 * scale));
  probe.write_all("sequential write, buffered + fdatasync", 0);
  probe.write_all("sequential write, O_DIRECT 1 MiB", O_DIRECT);
  probe.read_all("sequential read, O_DIRECT 1 MiB", O_DIRECT);
  probe.read_all("sequential read, cold page cache", 0);
  for (const int threads : {1, 2, 8, 32}) probe.read_at_random(threads);

  probe.append("append 132 B + fsync", fsync);
  probe.append("append 132 B + fdatasync, growing file", fdatasync);
  probe.write_over("append 132 B + fdatasync, written-ahead file", kRecordBytes, 0);
  probe.write_over("append 4 KiB + fdatasync, written-ahead file", kPageBytes, 0);
  probe.write_over("append 4 KiB, O_DIRECT|O_DSYNC, written-ahead file", kPageBytes,
                   O_DIRECT | O_DSYNC);
  probe.write_over("append 64 KiB + fdatasync, written-ahead file", 64 << 10, 0);

  probe.append_unsynced();
  probe.use_system_cache();
}

}  // namespace kvb
