"""The blog's pages. It has no passwords, so run it only on your own machine.

    flask --app app run
    BLOG_DATABASE=redis://127.0.0.1:6479 gunicorn -w 4 --preload -b 127.0.0.1:5000 app:app
"""
import os
import secrets
from datetime import datetime, timezone

from flask import Flask, abort, redirect, render_template, request, session, url_for
from flask.typing import ResponseReturnValue

import ashlar
from blog import PAGE, Blog, Row, Taken

db = ashlar.connect(os.environ.get("BLOG_DATABASE", "blog-data"))
blog = Blog(db)
app = Flask(__name__)
app.secret_key = db.setdefault("secret", secrets.token_hex())
app.config["SESSION_COOKIE_SAMESITE"] = "Strict"


def reader() -> str:
    return str(session.get("user") or abort(403, "Log in first."))


def found(slug: str) -> Row:
    return blog.article(slug) or abort(404)


@app.errorhandler(Taken)
def taken(error: Taken) -> ResponseReturnValue:
    return f"That {error} is taken.", 409


@app.get("/")
def home() -> ResponseReturnValue:
    asked, number = request.args, min(max(request.args.get("page", 1, int), 1), 1_000_000)
    rows = blog.page(session.get("user", ""), number, asked.get("tag", ""), asked.get("author", ""),
                     asked.get("word", ""), "followed" in asked, "liked" in asked)
    older = len(rows) == PAGE and {**asked, "page": str(number + 1)}
    return render_template("home.html", rows=rows, older=older, count=blog.count(),
                           tags=blog.top_tags())


@app.post("/login")
def log_in() -> ResponseReturnValue:
    name, mail = request.form["name"], request.form["mail"]
    session["user"] = blog.register(name, mail) if name else blog.log_in(mail) or abort(403)
    return redirect("/")


@app.post("/articles")
def post() -> ResponseReturnValue:
    title = request.form["title"]
    slug = "-".join(ashlar.words(title)) or ashlar.new_id()
    blog.post(reader(), slug, title, request.form["body"], ashlar.words(request.form["tags"]),
              datetime.now(timezone.utc))
    return redirect(url_for("article", slug=slug))


@app.get("/articles/<slug>")
def article(slug: str) -> ResponseReturnValue:
    return render_template("article.html", article=found(slug))


@app.post("/articles/<slug>")
def react(slug: str) -> ResponseReturnValue:
    shown, action = found(slug), request.form["action"]
    if action == "Like":
        blog.like(reader(), shown["id"])
    elif action == "Follow":
        blog.follow(reader(), shown["author"])
    elif action == "Comment":
        blog.comment(reader(), shown["id"], request.form["text"])
    elif action == "Delete" and shown["author"] == reader():
        blog.delete(shown["id"])
        return redirect("/")
    else:
        abort(403)
    return redirect(url_for("article", slug=slug))
