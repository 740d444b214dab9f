#include "env/posix/spool.h"

#include <algorithm>
#include <cerrno>

#include "base/coding.h"
#include "base/try.h"
#include "env/posix/posix_env.h"

namespace ashlar {

Status Spool::append(std::string_view bytes) {
  if (!tail_.empty() && tail_.size() + bytes.size() > memory_bytes_) {
    ASHLAR_TRY(reported(write_tail()));
  }
  tail_.append(bytes);
  return {};
}

Status Spool::write_tail() {
  if (file_ == nullptr) {
    ASHLAR_TRY_ASSIGN(file_, real_env()->open_temporary_file());
  }
  ASHLAR_TRY(file_->write(file_bytes_, tail_));
  file_bytes_ += tail_.size();
  tail_.clear();
  return {};
}

Status Spool::reported(Status status) const {
  if (status.ok() || errors_ == Errors::kOfEnv) return status;
  // Env also takes a quota and `ulimit -f` for a lack of space.
  const bool is_full = status.is(StatusCode::kNoSpace) && errno == ENOSPC;
  const char* const advice = file_ == nullptr ? "" : " (TMPDIR chooses the folder)";
  return {is_full ? StatusCode::kNoSpace : StatusCode::kIoError,
          std::string(status.message()) + advice};
}

Status Spool::read(uint64_t offset, char* to, std::size_t bytes) const {
  const std::size_t stored = std::min<uint64_t>(bytes, file_bytes_ - std::min(offset, file_bytes_));
  if (stored > 0) ASHLAR_TRY(reported(file_->read(offset, to, stored)));
  if (bytes > stored) tail_.copy(to + stored, bytes - stored, offset + stored - file_bytes_);
  return {};
}

Status SpooledQueue::push(std::string_view record) {
  std::string framed;
  append_fixed<uint64_t>(&framed, record.size());
  return spool_.append(framed.append(record));
}

Result<std::string> SpooledQueue::pop() {
  std::string record(sizeof(uint64_t), '\0');
  ASHLAR_TRY(spool_.read(next_, record.data(), record.size()));
  record.resize(load<uint64_t>(record.data()));
  ASHLAR_TRY(spool_.read(next_ + sizeof(uint64_t), record.data(), record.size()));
  next_ += sizeof(uint64_t) + record.size();
  return record;
}

}  // namespace ashlar
