// The data layer of a small social blog. blog.py is the same in Python, and they share their data.
#pragma once

#include <ashlar/json.h>

#include <algorithm>
#include <chrono>
#include <ctime>
#include <optional>
#include <stdexcept>
#include <string>
#include <utility>
#include <vector>

namespace blog {

using ashlar::Json;
using Time = std::chrono::system_clock::time_point;

// what() is the field whose value someone else has: name, mail or slug.
struct Taken : std::runtime_error {
  using std::runtime_error::runtime_error;
};

struct User {
  std::string name, mail;
};
NLOHMANN_DEFINE_TYPE_NON_INTRUSIVE(User, name, mail)

struct Article {
  std::string slug, author, title, created, body;
  std::vector<std::string> tags, words;
  int likes = 0;
};
// With defaults, because a page leaves out the body.
NLOHMANN_DEFINE_TYPE_NON_INTRUSIVE_WITH_DEFAULT(Article, slug, author, title, created, body, tags,
                                                words, likes)

struct Comment {
  std::string author, text;
};
NLOHMANN_DEFINE_TYPE_NON_INTRUSIVE(Comment, author, text)

struct Job {
  std::string article, due;
};
NLOHMANN_DEFINE_TYPE_NON_INTRUSIVE(Job, article, due)

// Which articles a page has. The first member that is set counts.
struct Choice {
  std::string tag{}, author{}, word{};
  bool followed = false, liked = false;
};

struct Row {
  ashlar::Keyed<Article> article;
  std::string name;  // of its author
  bool liked = false, followed = false;
};

// This application turns Ashlar's errors into exceptions.
inline void must(const ashlar::Status& status) {
  if (status.is(ashlar::StatusCode::kDuplicate)) throw Taken(ashlar::duplicate_index(status));
  if (!status.ok()) throw std::runtime_error(status.to_string());
}

template <typename T>
T must(ashlar::Result<T> result) {
  must(result.status());
  return *std::move(result);
}

template <typename T>
std::optional<T> if_found(ashlar::Result<T> result) {
  if (result.status().is(ashlar::StatusCode::kNotFound)) return std::nullopt;
  return must(std::move(result));
}

// As Python and Node store a time: 2026-05-04T07:00:00.000Z.
inline std::string as_text(Time time) {
  const std::time_t seconds = std::chrono::system_clock::to_time_t(time);
  const auto milliseconds = time.time_since_epoch() / std::chrono::milliseconds(1) % 1000;
  std::tm parts{};
  char text[32];
  return std::string(text, std::strftime(text, sizeof text, "%FT%T.", gmtime_r(&seconds, &parts))) +
         std::to_string(1000 + milliseconds).substr(1) + "Z";
}

class Blog {
 public:
  static constexpr uint64_t kPage = 20;
  static constexpr std::chrono::minutes kLease{5};

  explicit Blog(ashlar::Database& database) : db_(database) {
    const auto index = [&](std::string_view name, ashlar::IndexOptions options) {
      options.exist_ok = true;
      must(database.create_index(name, options));
    };
    index("name", {.prefix = "user:", .fields = {"name"}, .unique = true});
    index("mail", {.prefix = "user:", .fields = {"mail"}, .unique = true, .collation = "nocase"});
    index("slug", {.prefix = "article:", .fields = {"slug"}, .unique = true});
    index("newest", {.prefix = "article:", .fields = {ashlar::descending("created")}});
    for (const char* field : {"author", "tags", "words"})
      index(field, {.prefix = "article:", .fields = {field, ashlar::descending("created")}});
    index("likes", {.prefix = "like:", .fields = {"article"}});
    index("due", {.prefix = "job:", .fields = {"due"}});
  }

  std::string register_user(const User& user) { return must(db_.add("user:", user)); }

  std::optional<std::string> log_in(const std::string& mail) {
    const auto user = if_found(db_.find_one<User>("user:", {{"mail", {{"$ieq", mail}}}}));
    return user ? std::optional(user->key) : std::nullopt;
  }

  void follow(const std::string& reader, const std::string& author) {
    must(db_.update("follows:" + reader, {{"$addToSet", {{"authors", author}}}}, /*upsert=*/true));
  }

  std::string post(Article article, Time now) {
    article.created = as_text(now);
    article.words = ashlar::words(article.title);
    return must(db_.transact([&](ashlar::JsonTransaction& tx) -> ashlar::Result<std::string> {
      auto key = tx.add("article:", article);
      const ashlar::Status queued =
          key.ok() ? tx.add("job:", Job{*key, article.created}).status() : key.status();
      return queued.ok() ? key : queued;
    }));
  }

  std::optional<ashlar::Keyed<Article>> article(const std::string& slug) {
    return if_found(db_.find_one<Article>("article:", {{"slug", slug}}));
  }

  std::vector<ashlar::Keyed<Comment>> comments(const std::string& article) {
    return must(db_.find<Comment>("comment:" + article + "/"));
  }

  std::vector<Row> page(const std::string& reader, uint64_t number, const Choice& choice) {
    const Json follows = if_found(db_.get_json("follows:" + reader))
                             .value_or(Json::object())
                             .value("authors", Json::array());
    std::vector<Row> rows;
    for (auto& found : must(db_.find<Article>("article:", filter_of(reader, choice, follows),
                                              {.sort = {ashlar::descending("created")},
                                               .limit = kPage,
                                               .skip = (number - 1) * kPage,
                                               .without = {"body", "words"}}))) {
      const std::string author = found.value.author;
      const bool liked = must(db_.exists("like:" + reader + "/" + found.key));
      rows.push_back({std::move(found), must(db_.get_json<User>(author)).name, liked,
                      std::count(follows.begin(), follows.end(), author) > 0});
    }
    return rows;
  }

  uint64_t count(const std::string& tag) {
    return must(db_.count_where("article:", tag.empty() ? Json() : Json{{"tags", tag}}));
  }

  std::vector<std::pair<Json, uint64_t>> top_tags() {
    auto tags = must(db_.count_by("article:", "tags"));
    std::erase_if(tags, [](const auto& tag) { return tag.first.is_null(); });
    std::stable_sort(tags.begin(), tags.end(),
                     [](const auto& a, const auto& b) { return a.second > b.second; });
    tags.resize(std::min<std::size_t>(tags.size(), 10));
    return tags;
  }

  bool like(const std::string& reader, const std::string& article) {
    return must(db_.transact([&](ashlar::JsonTransaction& tx) -> ashlar::Result<bool> {
      auto is_new = tx.insert("like:" + reader + "/" + article, {{"article", article}});
      const ashlar::Status counted =
          is_new.value_or(false) ? tx.update(article, {{"$inc", {{"likes", 1}}}}) : is_new.status();
      return counted.ok() ? is_new : counted;
    }));
  }

  void comment(const std::string& article, const Comment& comment) {
    must(db_.add("comment:" + article + "/", comment));
  }

  void remove(const std::string& article) {
    must(db_.transact([&](ashlar::JsonTransaction& tx) {
      ashlar::Status status = tx.del(article);
      if (status.ok()) status = tx.delete_where("comment:" + article + "/", {}).status();
      return status.ok() ? tx.delete_where("like:", {{"article", article}}).status() : status;
    }));
  }

  // The oldest due job. Unless it is finished, it is due again.
  std::optional<ashlar::Keyed<Job>> take_job(Time now) {
    return if_found(db_.update_one<Job>("job:", {{"due", {{"$lte", as_text(now)}}}},
                                        {{"due", as_text(now + kLease)}}, {.sort = {"due"}}));
  }

  void finish_job(const std::string& job) { must(db_.del(job)); }

 private:
  Json filter_of(const std::string& reader, const Choice& choice, const Json& follows) {
    if (!choice.tag.empty()) return {{"tags", choice.tag}};
    if (!choice.author.empty()) return {{"author", choice.author}};
    if (!choice.word.empty()) return {{"words", {{"$all", ashlar::words(choice.word)}}}};
    if (choice.followed) return {{"author", {{"$in", follows}}}};
    if (!choice.liked) return {};
    Json keys = Json::array();
    for (const auto& like : must(db_.find("like:" + reader + "/")))
      keys.push_back(like.value.at("article"));
    return {{"$key", {{"$in", keys}}}};
  }

  ashlar::JsonDatabase db_;
};

}  // namespace blog
