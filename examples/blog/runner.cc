// Gives blog.h the calls of blog.py, for the test that compares them. Each line of standard input
// is a call's name and its arguments, and gets a line with {"result": …} or {"taken": …}.
//
//   blog_runner TARGET
#include <iostream>

#include "blog.h"

namespace {

using ashlar::Json;

blog::Time time_of(const Json& milliseconds) {
  return blog::Time() + std::chrono::milliseconds(milliseconds.get<int64_t>());
}

Json shown(const ashlar::Keyed<blog::Article>& article) {
  const blog::Article& own = article.value;
  return {{"id", article.key}, {"slug", own.slug}, {"author", own.author},   {"title", own.title},
          {"body", own.body},  {"tags", own.tags}, {"created", own.created}, {"likes", own.likes}};
}

Json read(blog::Blog& site, const std::string& call, const Json& a) {
  if (call == "count") return site.count(a.value("tag", ""));
  if (call == "log_in") {
    const auto user = site.log_in(a.at("mail"));
    return user ? Json(user->key) : Json();
  }
  Json rows = Json::array();
  if (call == "top_tags") {
    for (const auto& [tag, count] : site.top_tags())
      rows.push_back(Json::array({tag.value(), count}));
    return rows;
  }
  if (call == "article") {
    const auto found = site.article(a.at("slug"));
    if (!found) return nullptr;
    for (const auto& comment : site.comments(found->key))
      rows.push_back({{"author", comment.author}, {"text", comment.text}});
    Json whole = shown(*found);
    whole["comments"] = rows;
    return whole;
  }
  for (const blog::Row& row :
       site.page(a.at("reader"), a.value("number", 1U),
                 {a.value("tag", ""), a.value("author", ""), a.value("word", ""),
                  a.value("followed", false), a.value("liked", false)})) {
    rows.push_back(shown(row.article));
    rows.back().erase("body");
    rows.back().update({{"name", row.name}, {"liked", row.liked}, {"followed", row.followed}});
  }
  return rows;
}

Json run(blog::Blog& site, const std::string& call, const Json& a) {
  if (call == "register") return site.register_user({a.at("name"), a.at("mail")});
  if (call == "post")
    return site.post(
        {a.at("slug"), a.at("author"), a.at("title"), a.at("body"), a.at("tags"), {}, {}},
        time_of(a.at("now")));
  if (call == "like") return site.like(a.at("reader"), a.at("article"));
  if (call == "take_job") {
    const auto job = site.take_job(time_of(a.at("now")));
    return job ? Json::array({job->key, job->value.article}) : Json();
  }
  if (call == "follow") {
    site.follow(a.at("reader"), a.at("author"));
  } else if (call == "comment") {
    site.comment(a.at("article"), {a.at("author"), a.at("text")});
  } else if (call == "delete") {
    site.remove(a.at("article"));
  } else if (call == "finish_job") {
    site.finish_job(a.at("job"));
  } else {
    return read(site, call, a);
  }
  return nullptr;
}

}  // namespace

int main(int argc, char** argv) try {
  blog::Blog site(ashlar::connect(argc > 1 ? argv[1] : ""));
  for (std::string line; std::getline(std::cin, line); std::cout.flush()) {
    const Json request = Json::parse(line);
    try {
      std::cout << Json{{"result", run(site, request.at(0), request.at(1))}} << "\n";
    } catch (const ashlar::Error& error) {
      if (!error.is(ashlar::StatusCode::kDuplicate)) throw;
      std::cout << Json{{"taken", error.index()}} << "\n";
    }
  }
  return 0;
} catch (const std::exception& error) {
  std::cerr << error.what() << "\n";
  return 1;
}
