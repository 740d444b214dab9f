#include "tools/commands/live_import.h"

#include <fmt/format.h>

#include <filesystem>
#include <memory>
#include <optional>
#include <set>
#include <string>
#include <utility>
#include <vector>

#include "base/try.h"
#include "tools/commands/follow_display.h"
#include "tools/commands/import_options.h"
#include "tools/commands/index_transfer.h"
#include "tools/format/text.h"
#include "tools/format/units.h"
#include "tools/import/index_lines.h"
#include "tools/migrate/comparison.h"
#include "tools/remote/remote_key_writer.h"
#include "types/function_libraries.h"

namespace ashlar::tools {
namespace {

Status check_live_options(const Session& session, const Arguments& arguments) {
  const bool follows = arguments.has("--follow");
  if (!follows && arguments.has("--replace"))
    return Status::invalid_argument("--replace needs --follow");
  if (!follows && arguments.has("--check"))
    return Status::invalid_argument("--check does not apply to --verify, which writes nothing");
  for (const char* const option : {"--prefix", "--batch", "--skip-bad"}) {
    if (!arguments.has(option)) continue;
    return Status::invalid_argument(
        fmt::format("{} does not apply to --follow and --verify", option));
  }
  if (session.in_transaction())
    return Status::invalid_argument("--follow and --verify cannot be used in a transaction");
  if (follows && session.options().read_only)
    return Status::read_only(session.path() + " was opened read-only");
  return {};
}

client::ConnectionOptions live_connection_options(
    const net::TlsContext* tls, std::optional<std::chrono::milliseconds> timeout) {
  client::ConnectionOptions options;
  options.tls = tls;
  options.is_cancelled = [](client::Timeout /*waited*/) { return interrupted(); };
  if (timeout) options.reply_timeout = timeout->count() > 0 ? *timeout : net::Stream::kNoTimeout;
  return options;
}

void ignore_note(const std::string& /*message*/) {}

// Lives for one command.
class LiveImport {
 public:
  LiveImport(Session* session, const Arguments* arguments, migrate::RedisSource::Options options)
      : session_(*session),
        arguments_(*arguments),
        options_(std::move(options)),
        source_(options_.url,
                live_connection_options(options_.tls.get(), options_.url.options.timeout),
                options_.allows_stale, std::bind_front(&LiveImport::note_once, this)) {}

  Outcome run() {
    const bool follows = arguments_.has("--follow");
    if (follows) source_.require_primary();
    // A source that cannot be reached creates no database.
    ASHLAR_TRY_ASSIGN(const migrate::Overview source, source_.inspect());
    if (arguments_.has("--check")) return check(source);
    ASHLAR_TRY(session_.is_remote() ? open_server() : open_folder(follows));
    if (follows && copies_indexes_) ASHLAR_TRY(source_.objects().indexes.status());
    bool is_whole = true;
    if (follows) {
      ASHLAR_TRY_ASSIGN(is_whole, follow());
    }
    if (!arguments_.has("--verify")) return is_whole;
    ASHLAR_TRY_ASSIGN(const bool is_equal, verify());
    return is_whole && is_equal;
  }

 private:
  Outcome check(const migrate::Overview& source) {
    ASHLAR_TRY(migrate::ChangeWatch::probe(source_, source));
    std::error_code ignored;
    if (!session_.is_remote() && !std::filesystem::exists(session_.path() + "/CURRENT", ignored))
      return true;
    ASHLAR_TRY(session_.is_remote() ? open_server() : open_folder(false));
    migrate::TargetClaim claim(&source_, target_.get(), nullptr, arguments_.has("--replace"),
                               std::bind_front(&LiveImport::note_once, this));
    ASHLAR_TRY(claim.review(source).status());
    return true;
  }

  void note_once(const std::string& message) {
    if (notes_.insert(message).second) display_.note(message);
  }

  // Returns the number of keys.
  uint64_t note_left_out() {
    std::vector<std::string> lines;
    const uint64_t keys = source_.describe_left_out(&lines);
    for (const std::string& line : lines) note_once(line);
    return keys;
  }

  Status open_folder(bool writes) {
    ASHLAR_TRY(session_.open(writes ? Access::kWrite : Access::kRead));
    const client::Url& url = options_.url;
    target_ = migrate::make_folder_dataset(
        session_.db(), url.names_database ? std::optional(url.database) : std::nullopt);
    if (!writes) return {};
    ASHLAR_TRY_ASSIGN(writer_, session_.backend().open_key_writer());
    return {};
  }

  Status open_server() {
    const Target server = session_.server().value_or(Target());
    if (migrate::is_same_server(options_.url, options_.tls.get(), server.url, server.tls.get()))
      return Status::invalid_argument("the source and the target are the same server");
    client::Url url = server.url;
    if (url.names_database &&
        (!options_.url.names_database || url.database != options_.url.database)) {
      return Status::invalid_argument(
          "keys keep the number of their database, so the target's URL may name only that of the "
          "source's URL");
    }
    url.database = options_.url.database;
    url.names_database = options_.url.names_database;
    const auto options = live_connection_options(server.tls.get(), server.timeout);
    target_ = std::make_unique<migrate::ServerDataset>(url, options, true, ignore_note);
    ASHLAR_TRY_ASSIGN(const migrate::Overview overview, target_->inspect());
    if (!overview.eviction_policy.empty()) {
      note_once(fmt::format(
          "warning: the target deletes keys when it reaches its maxmemory (maxmemory-policy {}); "
          "make sure that all keys fit, or set noeviction",
          overview.eviction_policy));
    }
    writer_ = on_server::make_key_writer(url, options, overview.kind);
    if (overview.kind != ServerKind::kRedis) return {};
    copies_indexes_ = false;
    if (arguments_.has("--with-indexes"))
      return Status::invalid_argument("--with-indexes needs Ashlar as the target");
    // Each master of a Redis Cluster has its own functions.
    for (const client::Url& master : overview.servers)
      library_writers_.push_back(on_server::make_key_writer(master, options, overview.kind));
    return {};
  }

  Status copy_library(const std::string& code) {
    Status status = library_writers_.empty() ? writer_->put_library(code) : Status();
    if (status.ok()) status = writer_->commit();
    for (const auto& writer : library_writers_) {
      if (status.ok()) status = writer->put_library(code);
    }
    if (!status.is(StatusCode::kUnsupported) && !status.is(StatusCode::kTooLarge)) return status;
    note_once(fmt::format("left out, the function library {}: {}",
                          escape(redis::library_name_in(code)), status.message()));
    return {};
  }

  // Copies the function libraries and indexes that are not copied yet.
  Status copy_objects() {
    const OnNote note = std::bind_front(&LiveImport::note_once, this);
    if (!FinishRequest::has_come()) note_left_out();
    for (const std::string& code : source_.objects().libraries) {
      if (copied_objects_.contains(code)) continue;
      ASHLAR_TRY(copy_library(code));
      copied_objects_.insert(code);
    }
    ASHLAR_TRY_ASSIGN(const auto indexes,
                      choose_indexes(source_.objects().indexes, copies_indexes_, note));
    refused_indexes_ = 0;
    for (const IndexInfo& index : indexes) {
      if (copied_objects_.contains(format_index_line(index))) continue;
      display_.clear();
      ASHLAR_TRY_ASSIGN(const uint64_t refused, import_indexes(session_, arguments_, {index}));
      if (refused == 0) copied_objects_.insert(format_index_line(index));
      refused_indexes_ += refused;
    }
    return {};
  }

  Result<bool> follow() {
    migrate::Follower follower(&source_, target_.get(), writer_.get(),
                               {.replaces = arguments_.has("--replace"),
                                .on_note = std::bind_front(&FollowDisplay::note, &display_),
                                .on_state = std::bind_front(&FollowDisplay::show, &display_),
                                .on_complete = [this] { return copy_objects(); }});
    ASHLAR_TRY_ASSIGN(const std::chrono::milliseconds drain_time, follower.run());
    if (!session_.is_remote()) ASHLAR_TRY(session_.backend().sync());
    display_.clear();
    // The earlier notes may be out of date, or hours old.
    std::erase_if(notes_, [](const std::string& note) { return note.starts_with("left out"); });
    const uint64_t left_out = note_left_out();
    const Output& out = session_.out();
    if (out.json()) {
      out.line(fmt::format(R"({{"phase": "drained", "drain_ms": {}, "left_out": {}}})",
                           drain_time.count(), left_out));
    } else {
      out.note(fmt::format("drained in {}; {}", human_duration(drain_time),
                           left_out == 0
                               ? "the target has all keys of the source"
                               : human_count(left_out, "key is", "keys are") + " left out"));
    }
    ASHLAR_TRY(out.flush());
    // Spares later openings the replay of the WAL.
    if (!session_.is_remote()) ASHLAR_TRY(session_.backend().flush());
    return left_out + refused_indexes_ == 0 && !source_.unread.has_parts();
  }

  Result<bool> verify() {
    source_.unread.clear();
    target_->unread.clear();
    std::optional<ProgressBar> bar(std::in_place, stderr, "verify", "keys");
    std::vector<std::string> lines;
    ASHLAR_TRY_ASSIGN(
        const migrate::ComparisonReport report,
        migrate::compare(
            source_, *target_, [&](const std::string& line) { lines.push_back(line); },
            [&](uint64_t done, uint64_t total) { bar->update(done, total, done); }));
    const std::chrono::milliseconds elapsed = bar->elapsed();
    bar.reset();
    display_.clear();
    uint64_t unread = source_.describe_left_out(&lines);
    for (const LeftOut* const left_out : {&target_->unread, &target_->unlisted}) {
      for (const std::string& line : left_out->lines()) lines.push_back("in the target, " + line);
      unread += left_out->key_count();
    }
    const Output& out = session_.out();
    for (const std::string& line : lines) note_once(line);
    if (out.json()) {
      out.line(fmt::format(R"({{"compared": {}, "different": {}, "left_out": {}}})",
                           report.compared, report.different, unread));
    } else {
      out.note(fmt::format("{} compared in {}; {}", human_count(report.compared, "key", "keys"),
                           human_duration(elapsed),
                           report.different == 0
                               ? "no difference"
                               : human_count(report.different, "differs", "differ")));
      if (unread > 0) out.note(human_count(unread, "key", "keys") + " could not be compared");
    }
    return report.different + unread == 0 && !source_.unread.has_parts();
  }

  Session& session_;
  const Arguments& arguments_;
  const migrate::RedisSource::Options options_;
  FollowDisplay display_{&session_.out()};
  std::set<std::string> notes_;
  migrate::ServerDataset source_;
  std::unique_ptr<migrate::Dataset> target_;
  std::unique_ptr<KeyWriter> writer_;
  std::vector<std::unique_ptr<KeyWriter>> library_writers_;  // empty unless the target is Redis
  std::set<std::string> copied_objects_;
  bool copies_indexes_ = true;  // Redis has none
  uint64_t refused_indexes_ = 0;
};

}  // namespace

bool is_live_import(const Arguments& arguments) {
  return arguments.has("--follow") || arguments.has("--verify") || arguments.has("--replace");
}

void note_whether_followable(const migrate::RedisSource::Options& options, const Output& out) {
  migrate::ServerDataset source(
      options.url, live_connection_options(options.tls.get(), options.url.options.timeout),
      options.allows_stale, ignore_note);
  source.require_primary();
  const Result<migrate::Overview> overview = source.inspect();
  const Status status =
      overview.ok() ? migrate::ChangeWatch::probe(source, *overview) : overview.status();
  if (!status.ok()) {
    out.note(fmt::format("warning: --follow cannot use this source: {}", status.message()));
  } else if (!out.json()) {
    out.note("note: --follow can use this source");
  }
}

Outcome import_live(Session& session, const Arguments& arguments) {
  ASHLAR_TRY(check_live_options(session, arguments));
  ASHLAR_TRY_ASSIGN(auto options, read_redis_options(arguments));
  return LiveImport(&session, &arguments, std::move(options)).run();
}

}  // namespace ashlar::tools
