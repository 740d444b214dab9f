"""A shop that never sells more than it has, with any number of worker processes.

    flask --app shop --debug run
    gunicorn -w 4 -b 127.0.0.1:5000 shop:app
    SHOP_DATABASE=redis://127.0.0.1:6479 gunicorn -w 4 -b 127.0.0.1:5000 shop:app

    curl -X PUT localhost:5000/products/tea --json '{"stock": 10}'
    curl -X PUT localhost:5000/orders/1 --json '{"product": "tea", "customer": "alice"}'
    curl localhost:5000/products/tea
    curl localhost:5000/customers/alice/orders
"""
import os
from datetime import datetime, timezone
from typing import Any

from flask import Flask, abort, request

import ashlar

app = Flask(__name__)
# One handle serves all threads, and stays usable in the workers that `gunicorn --preload` forks.
db = ashlar.connect(os.environ.get("SHOP_DATABASE", "shop-data"), encode=ashlar.encode_common)
db.create_index("by_customer", "order:", ["customer", "placed"], exist_ok=True)


def field(name: str, kind: type) -> Any:
    body = request.get_json()
    if not isinstance(body, dict) or type(body.get(name)) is not kind:
        abort(400, f"the body needs the field '{name}' of type {kind.__name__}")
    return body[name]


@app.put("/products/<name>")
def put_product(name: str) -> Any:
    db[f"product:{name}"] = product = {"stock": field("stock", int)}
    return product


@app.get("/products/<name>")
def get_product(name: str) -> Any:
    return db.get(f"product:{name}") or abort(404)


@app.put("/orders/<order_id>")
def put_order(order_id: str) -> Any:
    """The client chooses the id, so it can safely repeat a request whose reply was lost."""
    order = {"product": field("product", str), "customer": field("customer", str),
             "placed": datetime.now(timezone.utc)}
    order_key, product_key = f"order:{order_id}", f"product:{order['product']}"

    def place(tx: ashlar.Transaction) -> Any:
        if order_key in tx:
            return tx[order_key], 200
        if tx.get_path(product_key, "stock", 0) < 1:
            abort(409, "the product is out of stock")
        tx.patch(product_key, {"$inc": {"stock": -1}})
        tx[order_key] = order
        return tx[order_key], 201

    return db.transact(place)


@app.get("/customers/<name>/orders")
def latest_orders(name: str) -> Any:
    found = db.find("order:", {"customer": name}, sort="-placed", limit=20)
    return [{"id": key.removeprefix("order:"), **order} for key, order in found]
