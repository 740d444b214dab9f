#include "db/folder_swap.h"

#include "base/try.h"
#include "db/log/log_backlog.h"
#include "version/file_names.h"
#include "wal/log_format.h"

namespace ashlar {
namespace {

constexpr char kOutgoingFolderName[] = ".outgoing";
// Holds the label.
constexpr char kInstallFileName[] = "INSTALL";

class FolderSwap {
 public:
  FolderSwap(Env& env, const std::string& folder)
      : env_(env),
        folder_(folder),
        incoming_(join_path(folder, kIncomingFolderName)),
        outgoing_(join_path(folder, kOutgoingFolderName)),
        marker_(join_path(incoming_, kInstallFileName)) {}

  Status begin(std::string_view label) {
    ASHLAR_TRY(env_.remove_tree(outgoing_));
    ASHLAR_TRY(env_.create_folder(outgoing_));
    ASHLAR_TRY(replace_file(env_, marker_, label));
    ASHLAR_TRY(env_.sync_folder(folder_));
    return move_current(folder_, outgoing_);
  }

  Result<bool> is_unfinished() {
    ASHLAR_TRY_ASSIGN(const bool has_current, env_.exists(join_path(folder_, kCurrentFileName)));
    return has_current ? false : env_.exists(marker_);
  }

  Result<std::string> finish() {
    constexpr uint64_t kMostLabelBytes = 255;
    ASHLAR_TRY_ASSIGN(const std::string label, read_file(env_, marker_, kMostLabelBytes));
    ASHLAR_TRY_ASSIGN(const bool has_old_files, env_.exists(outgoing_));
    std::string kept;
    if (has_old_files) {
      ASHLAR_TRY(move_files(folder_, outgoing_));
      ASHLAR_TRY_ASSIGN(kept, put_away(label));
    }
    // Until that is durable, a new file in the folder could be taken for an old one.
    ASHLAR_TRY(env_.sync_folder(folder_));
    ASHLAR_TRY(move_retained_values());
    ASHLAR_TRY(move_files(incoming_, folder_));
    ASHLAR_TRY(move_current(incoming_, folder_));
    ASHLAR_TRY(env_.remove_tree(incoming_));
    return kept;
  }

 private:
  Status sync_both(const std::string& from, const std::string& to) {
    ASHLAR_TRY(env_.sync_folder(to));
    return env_.sync_folder(from);
  }

  Status move_current(const std::string& from, const std::string& to) {
    ASHLAR_TRY(env_.rename(join_path(from, kCurrentFileName), join_path(to, kCurrentFileName)));
    return sync_both(from, to);
  }

  Status move_retained_values() {
    const std::string from = join_path(incoming_, kRetainedFolderName);
    const std::string to = join_path(folder_, kRetainedFolderName);
    ASHLAR_TRY_ASSIGN(const bool exists, env_.exists(from));
    if (!exists) return {};
    ASHLAR_TRY(env_.create_folder(to));
    ASHLAR_TRY(env_.sync_folder(folder_));
    return move_files(from, to);
  }

  // All of a database but CURRENT and LOCK.
  Status move_files(const std::string& from, const std::string& to) {
    ASHLAR_TRY(env_.remove_tree(join_path(from, kRetainedFolderName)));
    ASHLAR_TRY_ASSIGN(const auto entries, env_.list(from));
    for (const DirectoryEntry& entry : entries) {
      const bool is_ours = parse_file_name(entry.name) || is_unnumbered_log_file(entry.name);
      if (!is_ours || entry.is_directory) continue;
      ASHLAR_TRY(env_.rename(join_path(from, entry.name), join_path(to, entry.name)));
    }
    return sync_both(from, to);
  }

  Result<std::string> put_away(const std::string& label) {
    if (label.empty()) {
      ASHLAR_TRY(env_.remove_tree(outgoing_));
      return std::string();
    }
    std::string beside = folder_;
    while (beside.ends_with('/') || beside.ends_with("/.")) beside.pop_back();
    beside += "." + label;
    if (beside.find('/') != std::string::npos && env_.rename(outgoing_, beside).ok()) {
      ASHLAR_TRY(env_.sync_folder(std::string(parent_folder(beside))));
      return beside;
    }
    std::string inside = join_path(folder_, label);
    ASHLAR_TRY(env_.rename(outgoing_, inside));
    return inside;
  }

  Env& env_;
  const std::string folder_;
  const std::string incoming_;
  const std::string outgoing_;
  const std::string marker_;
};

}  // namespace

Result<std::string> swap_in_database(Env& env, const std::string& folder, std::string_view label) {
  ASHLAR_TRY_ASSIGN(const auto lock, env.lock(join_path(folder, kLockFileName)));
  FolderSwap swap(env, folder);
  ASHLAR_TRY(swap.begin(label));
  return swap.finish();
}

Status finish_swap(Env& env, const std::string& folder) {
  FolderSwap swap(env, folder);
  ASHLAR_TRY_ASSIGN(bool is_unfinished, swap.is_unfinished());
  if (!is_unfinished) return {};
  ASHLAR_TRY_ASSIGN(const auto lock, env.lock(join_path(folder, kLockFileName)));
  ASHLAR_TRY_ASSIGN(is_unfinished, swap.is_unfinished());
  return is_unfinished ? swap.finish().status() : Status();
}

}  // namespace ashlar
