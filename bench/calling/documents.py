"""The documents that every runner loads."""
import json
import random
from pathlib import Path
from typing import Any

WORDS = ("amber birch cedar delta ember fjord grove heath inlet jetty knoll ledge marsh north "
         "oasis plain quarry ridge shore thicket upland valley wharf yard").split()


def text(generator: random.Random, words: int) -> str:
    return " ".join(generator.choices(WORDS, k=words))


def flat(number: int, generator: random.Random) -> dict[str, Any]:
    """About 200 bytes. The factor is coprime to the modulus, so that the scores are distinct."""
    return {"id": number, "email": f"user{number}@example.com", "city": f"city{number % 100}",
            "score": number * 7_654_321 % 100_000_007, "age": 18 + number % 60, "visits": 0,
            "name": text(generator, 2), "active": number % 3 != 0, "bio": text(generator, 9)}


def nested(number: int, generator: random.Random) -> dict[str, Any]:
    """Over 2 KB: the members of flat(), and `address`, `tags` and `orders`."""
    def order() -> dict[str, Any]:
        lines = [{"product": text(generator, 2), "quantity": generator.randrange(1, 10),
                  "price": generator.randrange(100, 10_000) / 100} for _ in range(3)]
        return {"number": generator.randrange(10**9), "note": text(generator, 6), "lines": lines}

    address = {"street": text(generator, 3), "country": "Österreich",
               "position": {"latitude": generator.randrange(9000) / 100,
                            "longitude": generator.randrange(18_000) / 100}}
    return {**flat(number, generator), "address": address, "tags": generator.sample(WORDS, 5),
            "orders": [order() for _ in range(8)]}


SHAPES = {"flat": flat, "nested": nested}


def write_documents(file: Path, shape: str, count: int) -> None:
    generator = random.Random(1)
    encode = json.JSONEncoder(separators=(",", ":"), ensure_ascii=False).encode
    with file.open("w", encoding="utf-8") as lines:
        lines.writelines(encode(SHAPES[shape](n, generator)) + "\n" for n in range(count))
