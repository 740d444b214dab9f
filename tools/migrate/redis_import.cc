#include "tools/migrate/redis_import.h"

#include <algorithm>
#include <utility>

#include "base/limits.h"
#include "base/try.h"
#include "tools/import/index_lines.h"
#include "tools/input/interrupt.h"

namespace ashlar::tools::migrate {

RedisSource::RedisSource(Options options) : options_(std::move(options)) {
  connection_options_.tls = options_.tls.get();
  connection_options_.is_cancelled = [](client::Timeout /*waited*/) { return interrupted(); };
}

Result<std::unique_ptr<RedisSource>> RedisSource::open(Options options) {
  auto source = std::make_unique<RedisSource>(std::move(options));
  const Options& kept = source->options_;
  ServerObjects objects;
  ASHLAR_TRY_ASSIGN(source->survey_,
                    survey_source(kept.url, source->connection_options_, kept.allows_stale,
                                  kept.on_note, &objects, &source->left_out_));
  source->libraries_ = std::move(objects.libraries);
  ASHLAR_TRY_ASSIGN(source->indexes_, choose_indexes(objects.indexes, true, kept.on_note));
  // A job describes the keys by their old names.
  if (!kept.key_prefix.empty())
    std::erase_if(source->survey_.key_spaces, std::mem_fn(&KeySpace::is_of_jobs));
  ASHLAR_TRY_ASSIGN(source->first_count_, count_keys(source->survey_, source->connection_options_));
  for (const KeySpace& space : source->survey_.key_spaces) source->total_keys_ += space.keys;
  source->unsurveyed_keys_ = source->left_out_.key_count();
  return source;
}

Result<bool> RedisSource::next(SourceEntry* read) {
  if (!copy_) ASHLAR_TRY(name_interrupt(read_key()));
  if (copy_) {
    *read = {};
    ASHLAR_TRY(take_entry(&read->entry));
    return true;
  }
  ASHLAR_TRY(check_slot_owners(options_.url, connection_options_, survey_));
  if (read_keys_ == 0 && left_out_.key_count() > 0) {
    return Status::invalid_argument("no key of " + options_.url.place() + " could be copied");
  }
  if (!std::exchange(has_read_all_keys_, true)) ASHLAR_TRY(check_key_count());
  if (libraries_.empty()) return false;
  *read = {};
  read->entry.is_library = true;
  read->entry.value = std::move(libraries_.back());
  libraries_.pop_back();
  return true;
}

Status RedisSource::read_key() {
  while (!copy_ && (reader_ || next_key_space_ < survey_.key_spaces.size())) {
    if (!reader_) {
      const KeySpace& space = survey_.key_spaces[next_key_space_++];
      ASHLAR_TRY_ASSIGN(node_, SourceNode::open(space, connection_options_, &left_out_));
      database_ = space.url.database;
      reader_ = std::make_unique<KeyReader>(node_.get(), [this] { return step(); }, &left_out_);
    }
    ASHLAR_TRY_ASSIGN(copy_, reader_->next());
    if (!copy_) {
      reader_.reset();
      if (!options_.allows_stale) ASHLAR_TRY(node_->check_current());
    } else if (copy_->name.insert(0, options_.key_prefix).size() > kMaximumKeyBytes) {
      left_out_.add_key("keys whose names exceed 64 KiB", {database_, copy_->name});
      copy_.reset();
    }
  }
  if (copy_) ++read_keys_;
  if (copy_ && copy_->expires_at_ms) ++expiring_keys_;
  offset_ = 0;
  return {};
}

Status RedisSource::step() const {
  options_.on_progress(read_keys_, total_keys_);
  return interrupted() ? interrupted_error() : Status();
}

Status RedisSource::check_key_count() {
  ASHLAR_TRY_ASSIGN(KeyCount counted, count_keys(survey_, connection_options_));
  counted.keys = std::min(counted.keys, first_count_.keys);
  counted.lasting = std::min(counted.lasting, first_count_.lasting);
  const uint64_t found = read_keys_ + left_out_.key_count() - unsurveyed_keys_;
  note_unlisted_keys(counted, {found, found - expiring_keys_}, &left_out_);
  return {};
}

Status RedisSource::take_entry(JsonLine* entry) {
  entry->key = copy_->name;
  entry->database = database_;
  entry->expires_at_ms = copy_->expires_at_ms;
  entry->value = std::move(copy_->value);
  if (copy_->type != redis::KeyType::kString) {
    CollectionPart& part = entry->part.emplace();
    part.type = copy_->type;
    part.offset = offset_;
    ASHLAR_TRY_ASSIGN(part.elements, copy_->pop());
    offset_ += part.elements.size();
    part.has_more = copy_->has_elements();
    if (!part.has_more) part.history = copy_->history;
    options_.on_progress(read_keys_, total_keys_);
  }
  if (!copy_->has_elements()) copy_.reset();
  return {};
}

bool RedisSource::leave_out(redis::Key key, const Status& problem) {
  left_out_.add_refused_key(key, problem);
  if (copy_ && key == redis::Key{database_, copy_->name}) copy_.reset();
  return true;
}

}  // namespace ashlar::tools::migrate
