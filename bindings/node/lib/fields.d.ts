// Filters, sorts and updates that the compiler checks against a document's type T. With T = any,
// they take any object.

/** Temporal's types by their tags, so that a program needs no declarations of Temporal. */
export type Tagged<Tag> = { readonly [Symbol.toStringTag]: Tag };
export type Instant = Date | Tagged<"Temporal.Instant" | "Temporal.ZonedDateTime">;

type Scalar = string | number | bigint | boolean | null | undefined | Date | Tagged<string>;
type Element<V> = V extends readonly (infer E)[] ? E : never;

/** The pairs [path, type] below a value. Beyond five levels any path passes. */
type Paths<T, Depth extends 0[]> = unknown extends T ? [string, any]
  : T extends Scalar ? never
  : Depth["length"] extends 5 ? [string, any]
  : T extends readonly (infer E)[] ? Paths<E, [...Depth, 0]> | Under<`${number}` | "$[]", E, Depth>
  : { [K in keyof T & string]: Under<K, T[K], Depth> }[keyof T & string];
type Under<K extends string, V, Depth extends 0[]> = [K, V] | Joined<K, Paths<V, [...Depth, 0]>>;
type Joined<K extends string, P> = P extends [infer Rest extends string, infer V]
  ? [`${K}.${Rest}`, V] : never;
type Fields<T> = { [P in Paths<T, []> as P[0]]: P[1] };
/** A path such as $['a.b'] is not checked. */
type JsonPath = "$" | `$.${string}` | `$[${string}`;

/** A field's name, or a path such as "address.city". */
export type Field<T = any> = unknown extends T ? string : Paths<T, []>[0] | JsonPath;

/** What is stored as a V. */
type Value<V> = V extends string ? (string extends V ? V | Instant | Tagged<string> : V)
  : V extends Instant ? Instant | string
  : V extends number | bigint ? (number extends V ? number | bigint : V | number)
  : V extends undefined ? null : V;
/** An array also matches by each of its elements. */
type Match<V> = Value<V> | Value<Element<V>> | null;
type Pattern<V> = [Extract<V | Element<V>, string>] extends [never] ? never : RegExp;

type Operators<V> = { [Name in "$eq" | "$ne" | "$gt" | "$gte" | "$lt" | "$lte"]?: Match<V> }
  & { [Name in "$in" | "$nin" | "$all"]?: ReadonlyArray<Match<V> | Pattern<V>> }
  & {
    $contains?: Match<V> | string;
    $regex?: [Pattern<V>] extends [never] ? never : RegExp | string;
    $options?: string;
    $ieq?: string;
    $exists?: boolean;
    $type?: string | readonly string[];
    $size?: number;
    $mod?: readonly [number, number];
    $elemMatch?: Conditions<Element<V>> | Operators<Element<V>>;
    $not?: Operators<V> | Pattern<V>;
  };
type Condition<V> = unknown extends V ? unknown : Match<V> | Pattern<V> | Operators<V>;
type Conditions<T> = { [Path in keyof Fields<T>]?: Condition<Fields<T>[Path]> }
  & { [Name in "$and" | "$or" | "$nor"]?: ReadonlyArray<Conditions<T>> }
  & { [Path in JsonPath]?: unknown } & { $key?: Condition<string> };

/** Text such as "age > 30", or an object such as { age: { $gt: 30 } }. */
export type Filter<T = any> = string | (unknown extends T ? object : Conditions<T>);

type Merge<V> = V extends Scalar | readonly unknown[] ? Value<V>
  : { [K in keyof V]?: unknown extends V[K] ? unknown : Merge<V[K]> | null };
type Each<V> = Value<V> | { $each: readonly Value<V>[]; [modifier: `$${string}`]: unknown };
type Operand<Name, V> = unknown extends V ? unknown
  : Name extends "$inc" | "$mul" ? (V extends number | bigint ? number | bigint : never)
  : Name extends "$push" | "$addToSet" ? (V extends readonly (infer E)[] ? Each<E> : never)
  : Name extends "$pull" ? Condition<Element<V>> | Conditions<Element<V>>
  : Name extends "$set" | "$setOnInsert" | "$min" | "$max" ? Value<V>
  : unknown;
type Changes<T> = {
  [Name in "$set" | "$setOnInsert" | "$unset" | "$inc" | "$mul" | "$min" | "$max" | "$push"
    | "$addToSet" | "$pull" | "$pullAll" | "$pop"]?:
  { [Path in keyof Fields<T>]?: Operand<Name, Fields<T>[Path]> } & { [Path in JsonPath]?: unknown }
} & { $rename?: Record<string, Field<T>>; $sequence?: ReadonlyArray<Changes<T> | Merge<T>> };

/** A merge patch, or operators such as { $inc: { visits: 1 } }. */
export type Update<T = any> = string | (unknown extends T ? object : Merge<T> | Changes<T>);

/** "age", "-age" for descending order, or { age: -1 }. */
export type OrderedField<T = any> = `${"" | "-" | "+"}${Field<T> | "$key"}`
  | { [Path in Field<T> | "$key"]?: 1 | -1 | "asc" | "desc" };
