// Connection::open(): the choice among the hosts of a URL, and among the addresses of each.
#include <algorithm>
#include <utility>

#include "base/status_subcode.h"
#include "base/try.h"
#include "base/wait_limit.h"
#include "client/address_book.h"
#include "client/connection.h"

namespace ashlar::client {

class Connection::Search {
 public:
  using Found = Result<std::unique_ptr<Connection>>;

  Search(Url url, ConnectionOptions options) : url_(std::move(url)), options_(std::move(options)) {
    if (options_.addresses == nullptr) options_.addresses = std::make_shared<AddressBook>();
  }

  Found run() {
    if (!url_.socket_path.empty()) return open_address(url_, {}, options_);
    std::vector<net::Address> hosts = url_.fallbacks;
    hosts.insert(hosts.begin(), url_.address);
    book().put_in_order(&hosts);
    for (std::size_t i = 0; i < hosts.size() && has_time(); ++i) {
      url_.address = hosts[i];
      const WaitLimit limit(hosts.size() > 1 ? share_of_time(hosts.size() - i) : Timeout(0));
      ASHLAR_TRY_ASSIGN(auto primary, try_host());
      if (primary != nullptr) return primary;
    }
    if (replica_ == nullptr) return Status(StatusCode::kIoError, cause_, std::move(failures_));
    if (replica_->has_alternatives_) {
      const Timeout interval = hosts.size() > 1 ? kSearchInterval : kSearchIntervalOfOneHost;
      // The search takes at most a tenth of the caller's time.
      replica_->outdated_at_ = std::chrono::steady_clock::now() + std::max(interval, 10 * waited());
    }
    return std::move(replica_);
  }

 private:
  static constexpr Timeout kLongestShare{3000};
  static constexpr Timeout kSearchInterval{250};
  // Its addresses most often lead to the same server.
  static constexpr Timeout kSearchIntervalOfOneHost{5000};

  AddressBook& book() const { return *options_.addresses; }
  Timeout waited() const {
    return std::chrono::duration_cast<Timeout>(std::chrono::steady_clock::now() - begin_);
  }
  bool has_time() const { return failures_.empty() || WaitLimit::left().count() > 0; }

  // A silent address must leave time for the others, and for a request to a replica.
  Timeout share_of_time(std::size_t candidates) const {
    const auto shares = static_cast<int64_t>(candidates) + (replica_ != nullptr ? 1 : 0);
    return std::clamp(WaitLimit::left() / shares, Timeout(1), kLongestShare);
  }

  void note(std::string_view failure) {
    if (failures_.find(failure) == std::string::npos)
      failures_.append(failures_.empty() ? "" : "; ").append(failure);
  }

  Result<std::vector<net::Address>> resolve() {
    const WaitLimit limit(options_.connect_timeout);
    Status wait;
    const auto resolved = book().names.resolve(url_.address.host, [&] {
      wait = options_.is_cancelled(waited()) ? Status::aborted("cancelled") : WaitLimit::check();
      return !wait.ok();
    });
    if (wait.is(StatusCode::kAborted)) return wait;
    std::vector<net::Address> addresses;
    if (resolved.ok()) {
      for (const std::string& each : *resolved) addresses.push_back({each, url_.address.port});
      book().put_in_order(&addresses);
    } else {
      if (!wait.ok()) book().note_failure(url_.address);
      note("cannot connect to " + url_.place() + ": " + std::string(resolved.status().message()));
    }
    return addresses;
  }

  // Null if the host has no primary.
  Found try_host() {
    ASHLAR_TRY_ASSIGN(std::vector<net::Address> addresses, resolve());
    const std::size_t count = addresses.size();
    for (std::size_t i = 0; i < addresses.size() && has_time(); ++i) {
      const bool is_last = i + 1 == addresses.size() && replica_ == nullptr;
      const WaitLimit limit(is_last ? Timeout(0) : share_of_time(addresses.size() - i));
      Found opened = open_address(url_, addresses[i], options_);
      if (opened.status().is(StatusCode::kIoError)) {
        note(opened.status().message());
        if (cause_ == StatusSubcode::kNone) cause_ = opened.status().subcode();
        // The first that was cut short gets the time that the others leave.
        const bool was_cut_short = !is_last && WaitLimit::left().count() <= 0;
        if (was_cut_short && addresses.size() == count) addresses.push_back(addresses[i]);
        continue;
      }
      ASHLAR_TRY(opened.status());
      (*opened)->has_alternatives_ = count > 1 || !url_.fallbacks.empty();
      if (!(*opened)->is_replica()) return opened;
      if (replica_ == nullptr) replica_ = *std::move(opened);
    }
    return std::unique_ptr<Connection>();
  }

  Url url_;  // with the host that is being tried
  ConnectionOptions options_;
  const AddressBook::Time begin_ = std::chrono::steady_clock::now();
  std::unique_ptr<Connection> replica_;
  std::string failures_;
  StatusSubcode cause_ = StatusSubcode::kNone;
};

Result<std::unique_ptr<Connection>> Connection::open(const Url& url,
                                                     const ConnectionOptions& options) {
  return Search(url, options).run();
}

}  // namespace ashlar::client
