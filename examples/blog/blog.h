// The data layer of a small social blog. blog.py is the same in Python, and they share their data.
#pragma once

#include <ashlar/ashlar.h>

#include <algorithm>

namespace blog {

using ashlar::descending, ashlar::Json, ashlar::Keyed, ashlar::Time;

struct User {
  std::string name, mail;
};
NLOHMANN_DEFINE_TYPE_NON_INTRUSIVE(User, name, mail)

struct Article {
  std::string slug, author, title, body;
  std::vector<std::string> tags, words;
  Time created;
  int likes = 0;
};
// With defaults, because a page leaves out the body.
NLOHMANN_DEFINE_TYPE_NON_INTRUSIVE_WITH_DEFAULT(Article, slug, author, title, body, tags, words,
                                                created, likes)

struct Comment {
  std::string author, text;
};
NLOHMANN_DEFINE_TYPE_NON_INTRUSIVE(Comment, author, text)

struct Job {
  std::string article;
  Time due;
};
NLOHMANN_DEFINE_TYPE_NON_INTRUSIVE(Job, article, due)

// Which articles a page has. The first member that is set counts.
struct Choice {
  std::string tag{}, author{}, word{};
  bool followed = false, liked = false;
};

struct Row {
  Keyed<Article> article;
  std::string name;  // of its author
  bool liked = false, followed = false;
};

// A name, mail or slug that is taken throws an ashlar::Error, whose index() is that field.
class Blog {
 public:
  static constexpr uint64_t kPage = 20;
  static constexpr std::chrono::minutes kLease{5};

  explicit Blog(ashlar::Db db) : db_(std::move(db)) {
    const auto index = [&](std::string_view name, ashlar::IndexOptions options) {
      options.exist_ok = true;
      db_.create_index(name, options);
    };
    index("name", {.prefix = "user:", .fields = {"name"}, .unique = true});
    index("mail", {.prefix = "user:", .fields = {"mail"}, .unique = true, .collation = "nocase"});
    index("slug", {.prefix = "article:", .fields = {"slug"}, .unique = true});
    index("newest", {.prefix = "article:", .fields = {descending("created")}});
    for (const char* field : {"author", "tags", "words"})
      index(field, {.prefix = "article:", .fields = {field, descending("created")}});
    index("likes", {.prefix = "like:", .fields = {"article"}});
    index("due", {.prefix = "job:", .fields = {"due"}});
  }

  std::string register_user(const User& user) { return db_.add("user:", user); }

  std::optional<Keyed<User>> log_in(const std::string& mail) {
    return db_.find_one<User>("user:", {{"mail", {{"$ieq", mail}}}});
  }

  void follow(const std::string& reader, const std::string& author) {
    db_.patch("follows:" + reader, {{"$addToSet", {{"authors", author}}}}, {.upsert = true});
  }

  std::string post(Article article, Time now) {
    article.created = now;
    article.words = ashlar::words(article.title);
    return db_.transact([&](ashlar::Tx& tx) {
      std::string key = tx.add("article:", article);
      tx.add("job:", Job{key, now});
      return key;
    });
  }

  std::optional<Keyed<Article>> article(const std::string& slug) {
    return db_.find_one<Article>("article:", {{"slug", slug}});
  }

  std::vector<Comment> comments(const std::string& article) {
    return db_.values<Comment>("comment:" + article + "/").to_vector();
  }

  std::vector<Row> page(const std::string& reader, uint64_t number, const Choice& choice) {
    const Json follows = db_.get_path("follows:" + reader, "authors").value_or(Json::array());
    std::vector<Row> rows;
    for (const auto& found : db_.find<Article>("article:", filter_of(reader, choice, follows),
                                               {.sort = {descending("created")},
                                                .limit = kPage,
                                                .skip = (number - 1) * kPage,
                                                .without = {"body", "words"}})) {
      rows.push_back({found, db_.get<User>(found.value.author).value_or(User{}).name,
                      db_.exists("like:" + reader + "/" + found.key),
                      std::ranges::count(follows, Json(found.value.author)) > 0});
    }
    return rows;
  }

  uint64_t count(const std::string& tag) {
    return tag.empty() ? db_.count_where("article:") : db_.count_where("article:", {{"tags", tag}});
  }

  std::vector<std::pair<Json, uint64_t>> top_tags() {
    auto tags = db_.count_by("article:", "tags");
    std::erase_if(tags, [](const auto& tag) { return tag.first.is_null(); });
    std::ranges::stable_sort(tags, std::greater(), [](const auto& tag) { return tag.second; });
    tags.resize(std::min<std::size_t>(tags.size(), 10));
    return tags;
  }

  bool like(const std::string& reader, const std::string& article) {
    return db_.transact([&](ashlar::Tx& tx) {
      const bool is_new = tx.insert("like:" + reader + "/" + article, {{"article", article}});
      if (is_new) tx.patch(article, {{"$inc", {{"likes", 1}}}});
      return is_new;
    });
  }

  void comment(const std::string& article, const Comment& comment) {
    db_.add("comment:" + article + "/", comment);
  }

  void remove(const std::string& article) {
    db_.transact([&](ashlar::Tx& tx) {
      tx.del(article);
      tx.delete_where("comment:" + article + "/", {});
      tx.delete_where("like:", {{"article", article}});
    });
  }

  // The oldest due job. Unless it is finished, it is due again.
  std::optional<Keyed<Job>> take_job(Time now) {
    return db_.update_one<Job>("job:", {{"due", {{"$lte", now}}}}, {{"due", now + kLease}},
                               {.sort = {"due"}});
  }

  void finish_job(const std::string& job) { db_.del(job); }

 private:
  Json filter_of(const std::string& reader, const Choice& choice, const Json& follows) {
    if (!choice.tag.empty()) return {{"tags", choice.tag}};
    if (!choice.author.empty()) return {{"author", choice.author}};
    if (!choice.word.empty()) return {{"words", {{"$all", ashlar::words(choice.word)}}}};
    if (choice.followed) return {{"author", {{"$in", follows}}}};
    if (!choice.liked) return {};
    Json keys = Json::array();
    for (const Json& like : db_.values("like:" + reader + "/")) keys.push_back(like.at("article"));
    return {{"$key", {{"$in", keys}}}};
  }

  ashlar::Db db_;
};

}  // namespace blog
