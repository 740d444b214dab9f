// The data layer of a small social blog. blog.py is the same in Python, and they share their data.
#pragma once

#include <ashlar/ashlar.h>

#include <algorithm>

namespace blog {

using ashlar::Keyed, ashlar::Time;

struct User {
  std::string name, mail;
};

struct Article {
  std::string slug, author, title, body;
  std::vector<std::string> tags, words;
  Time created;
  int likes = 0;
};

struct Comment {
  std::string author, text;
};

struct Follows {
  std::vector<std::string> authors;
};

struct Like {
  std::string article;
};

struct Job {
  std::string article;
  Time due;
};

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
  static constexpr auto u = ashlar::fields<User>;
  static constexpr auto a = ashlar::fields<Article>;
  static constexpr auto f = ashlar::fields<Follows>;
  static constexpr auto l = ashlar::fields<Like>;
  static constexpr auto j = ashlar::fields<Job>;

 public:
  static constexpr uint64_t kPage = 20;
  static constexpr std::chrono::minutes kLease{5};

  explicit Blog(ashlar::Db db) : db_(std::move(db)) {
    const auto index = [&](std::string_view name, ashlar::IndexOptions options) {
      options.exist_ok = true;
      db_.create_index(name, options);
    };
    index("name", {.prefix = "user:", .fields = {u.name}, .unique = true});
    index("mail", {.prefix = "user:", .fields = {u.mail}, .unique = true, .collation = "nocase"});
    index("slug", {.prefix = "article:", .fields = {a.slug}, .unique = true});
    index("newest", {.prefix = "article:", .fields = {-a.created}});
    index("author", {.prefix = "article:", .fields = {a.author, -a.created}});
    index("tags", {.prefix = "article:", .fields = {a.tags, -a.created}});
    index("words", {.prefix = "article:", .fields = {a.words, -a.created}});
    index("likes", {.prefix = "like:", .fields = {l.article}});
    index("due", {.prefix = "job:", .fields = {j.due}});
  }

  std::string register_user(const User& user) { return db_.add("user:", user); }

  std::optional<Keyed<User>> log_in(const std::string& mail) {
    return db_.find_one<User>("user:", u.mail.equals_ignoring_case(mail));
  }

  void follow(const std::string& reader, const std::string& author) {
    db_.patch("follows:" + reader, f.authors.add_to_set(author), {.upsert = true});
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
    return db_.find_one<Article>("article:", a.slug == slug);
  }

  std::vector<Comment> comments(const std::string& article) {
    return db_.values<Comment>("comment:" + article + "/").to_vector();
  }

  std::vector<Row> page(const std::string& reader, uint64_t number, const Choice& choice) {
    const Follows follows = db_.get<Follows>("follows:" + reader).value_or(Follows{});
    std::vector<Row> rows;
    for (const auto& found : db_.find<Article>("article:", filter_of(reader, choice, follows),
                                               {.sort = {-a.created},
                                                .limit = kPage,
                                                .skip = (number - 1) * kPage,
                                                .without = {a.body, a.words}})) {
      rows.push_back({found, db_.get<User>(found.value.author).value_or(User{}).name,
                      db_.exists("like:" + reader + "/" + found.key),
                      std::ranges::contains(follows.authors, found.value.author)});
    }
    return rows;
  }

  uint64_t count(const std::string& tag) {
    return tag.empty() ? db_.count_where("article:")
                       : db_.count_where("article:", a.tags.contains(tag));
  }

  auto top_tags() {
    auto tags = db_.count_by<std::optional<std::string>>("article:", a.tags);
    std::erase_if(tags, [](const auto& tag) { return !tag.first; });
    std::ranges::stable_sort(tags, std::greater(), [](const auto& tag) { return tag.second; });
    tags.resize(std::min<std::size_t>(tags.size(), 10));
    return tags;
  }

  bool like(const std::string& reader, const std::string& article) {
    return db_.transact([&](ashlar::Tx& tx) {
      const bool is_new = tx.insert("like:" + reader + "/" + article, Like{article});
      if (is_new) tx.patch(article, a.likes += 1);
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
      tx.delete_where("like:", l.article == article);
    });
  }

  // The oldest due job. Unless it is finished, it is due again.
  std::optional<Keyed<Job>> take_job(Time now) {
    return db_.update_one<Job>("job:", j.due <= now, j.due = now + kLease, {.sort = {j.due}});
  }

  void finish_job(const std::string& job) { db_.del(job); }

 private:
  ashlar::Condition filter_of(const std::string& reader, const Choice& choice,
                              const Follows& follows) {
    if (!choice.tag.empty()) return a.tags.contains(choice.tag);
    if (!choice.author.empty()) return a.author == choice.author;
    if (!choice.word.empty()) return a.words.contains_all(ashlar::words(choice.word));
    if (choice.followed) return a.author.in(follows.authors);
    if (!choice.liked) return {};
    std::vector<std::string> keys;
    for (const Like& like : db_.values<Like>("like:" + reader + "/")) keys.push_back(like.article);
    return ashlar::key_field.in(keys);
  }

  ashlar::Db db_;
};

}  // namespace blog
