import {
  AbstractBatchOperation,
  AbstractBatchOptions,
  AbstractChainedBatch,
  AbstractChainedBatchPutOptions,
  AbstractChainedBatchWriteOptions,
  AbstractClearOptions,
  AbstractDatabaseHooks,
  AbstractDatabaseOptions,
  AbstractDelOptions,
  AbstractHasOptions,
  AbstractIterator,
  AbstractIteratorOptions,
  AbstractKeyIterator,
  AbstractKeyIteratorOptions,
  AbstractLevel,
  AbstractOpenOptions,
  AbstractPutOptions,
  AbstractSnapshot,
  AbstractValueIterator,
  AbstractValueIteratorOptions,
  Transcoder,
} from "abstract-level";
import { Field, Filter, Instant, OrderedField, Tagged, Update } from "./fields.js";

export { Field, Filter, Instant, OrderedField, Update };

/** "disk" survives a power loss; "process" survives the end of the process. */
export type Durability = "disk" | "process";
/** Milliseconds, or a Temporal.Duration. */
export type Duration = number | Tagged<"Temporal.Duration">;
export type Location = string | URL;
/** The first bytes of the keys that a query or index covers. */
export type Prefix = string | Uint8Array;
/** A prefix, or options whose bounds a prefix may narrow. */
type Range<Options> = Prefix | (Options & { prefix?: Prefix });

/** The database's value type, unless that is text or bytes: queries decode JSON in any case. */
type Document<V> = unknown extends V ? any : [V] extends [string | Uint8Array] ? any : V;
/** As NoInfer<V>, which would keep the members of a union together. */
type Fixed<V> = [V][V extends unknown ? 0 : never];
/** Can also be destructured as [key, value]. */
export type Pair<K, V> = { key: K; value: V } & Iterable<any>;

export interface DuplicateError extends Error {
  code: "ASHLAR_DUPLICATE";
  /** The name of the unique index; empty if an upsert's key was taken. */
  index: string;
}

export type ErrorCode =
  | `LEVEL_${string}`
  | "ASHLAR_BUSY"
  | "ASHLAR_CONFLICT"
  | "ASHLAR_DUPLICATE"
  | "ASHLAR_ERROR"
  | "ASHLAR_INVALID_ARGUMENT"
  | "ASHLAR_NO_SPACE"
  | "ASHLAR_NOT_FOUND"
  | "ASHLAR_NOT_LOADED"
  | "ASHLAR_OUT_OF_MEMORY"
  | "ASHLAR_TOO_LARGE"
  | "ASHLAR_UNCERTAIN"
  | "ASHLAR_WRONG_TYPE";

export interface OpenOptions extends AbstractOpenOptions {
  /** The default is "disk". */
  durability?: Durability | undefined;
  /** Bytes; at least 16 MiB. The default is a quarter of the machine's memory. */
  memoryBudget?: number | undefined;
  compression?: "none" | "lz4" | "snappy" | "zstd" | boolean | undefined;
  /** Reads the state at the time of opening, also beside a writer. */
  readOnly?: boolean | undefined;
  /** Milliseconds to wait for another writer to close the database. */
  lockWait?: Duration | undefined;
  /** A folder that keeps the WAL for point-in-time recovery. */
  logArchive?: Location | undefined;
  /** Shares the folder, or takes the location as a URL. The options below need it. */
  connect?: boolean | undefined;
  /** Milliseconds to wait for a process or server that does not answer; 0: no limit. */
  replyTimeout?: Duration | undefined;
  user?: string | undefined;
  password?: string | undefined;
  tlsCaFile?: Location | undefined;
  tlsCertificateFile?: Location | undefined;
  tlsKeyFile?: Location | undefined;
}

export interface DatabaseOptions<K, V>
  extends AbstractDatabaseOptions<K, V>, Omit<OpenOptions, "passive"> {}

export interface WriteOptions {
  durability?: Durability | undefined;
  /** True means durability "disk". */
  sync?: boolean | undefined;
}

export interface TtlOptions {
  /** Milliseconds until the entry expires. */
  ttl?: Duration | undefined;
}

export interface PutOptions<K, V> extends AbstractPutOptions<K, V>, WriteOptions, TtlOptions {}
export interface DelOptions<K> extends AbstractDelOptions<K>, WriteOptions {}
export interface BatchOptions<K, V> extends AbstractBatchOptions<K, V>, WriteOptions, TtlOptions {}
export type BatchOperation<TDatabase, K, V> = AbstractBatchOperation<TDatabase, K, V> & TtlOptions;

export interface ChainedBatch<TDatabase, KDefault, VDefault>
  extends AbstractChainedBatch<TDatabase, KDefault, VDefault> {
  put(key: KDefault, value: VDefault): this;
  put<K = KDefault, V = VDefault>(
    key: K, value: V, options: AbstractChainedBatchPutOptions<TDatabase, K, V> & TtlOptions): this;
  write(options?: AbstractChainedBatchWriteOptions & WriteOptions & TtlOptions): Promise<void>;
}

export interface QueryOptions<T = any> {
  sort?: OrderedField<T> | OrderedField<T>[] | undefined;
  limit?: number | undefined;
  skip?: number | undefined;
  /** Overrules the planner: "scan", "index NAME", "intersect NAME NAME", "union" or "keys". */
  plan?: string | undefined;
  /** The ICU locale that sorts strings. */
  collation?: string | undefined;
  signal?: AbortSignal | undefined;
}

export interface ReadQueryOptions<T = any> extends QueryOptions<T> {
  snapshot?: AbstractSnapshot | undefined;
}

export interface ExplainOptions<T = any> extends ReadQueryOptions<T> {
  /** Returns only these fields. An empty list gives {} for each document. */
  fields?: Field<T> | Field<T>[] | undefined;
  /** Returns all but these fields. */
  without?: Field<T> | Field<T>[] | undefined;
  /** Continues after the page that returned this token. */
  after?: string | undefined;
}

export interface FindOptions<K, V> extends ExplainOptions<Fixed<V>> {
  keyEncoding?: string | Transcoder.PartialEncoding<K> | undefined;
  /** The default is "json", whatever the database's encoding. */
  valueEncoding?: string | Transcoder.PartialDecoder<V> | undefined;
}

export interface UpdateWhereOptions<T = any> extends QueryOptions<T> {
  /** Inserts a document if none matches. */
  upsert?: boolean | undefined;
  upsertKey?: Prefix | undefined;
}

export interface Page<K, V> {
  entries: Array<[K, V]>;
  /** The `after` option for the next page; undefined if this page was not full. */
  after: string | undefined;
}

export type Aggregate =
  | { $count: object }
  | { $sum: string }
  | { $avg: string }
  | { $min: string }
  | { $max: string };

export interface Grouping {
  by?: string | string[] | undefined;
  /** The members of each result. The default is { count: { $count: {} } }. */
  values?: Record<string, Aggregate> | undefined;
}

export interface IndexOptions<T = any> {
  prefix?: Prefix | undefined;
  fields: OrderedField<T> | OrderedField<T>[];
  unique?: boolean | undefined;
  /** Leaves out documents that have none of the fields. */
  sparse?: boolean | undefined;
  /** Indexes only the documents that match. */
  where?: Filter<T> | undefined;
  /** The ICU locale that orders and compares strings. */
  collation?: string | undefined;
  /** False resolves once the build has started. */
  wait?: boolean | undefined;
  /** Keeps an index that has this name and this definition already. */
  ifNotExists?: boolean | undefined;
}

export interface IndexInfo {
  name: string;
  prefix: string;
  fields: Array<{ path: string; descending: boolean }>;
  unique: boolean;
  sparse: boolean;
  where: string;
  collation: string;
  state: "building" | "ready" | "failed";
  documentsDone: number;
  documentsTotal: number;
  entries: number;
  /** Why the build failed. */
  message: string;
}

export interface TransactionOptions extends WriteOptions {
  isolation?: "serializable" | "snapshot" | undefined;
  readOnly?: boolean | undefined;
  /** Milliseconds after which every call fails with LEVEL_ABORTED. */
  timeout?: Duration | undefined;
}

export interface ChangeOptions<K, V> {
  prefix?: Prefix | undefined;
  /** A token of a commit or feed. Without it or a snapshot, the feed starts now. */
  after?: string | undefined;
  /** Starts with the first commit that this snapshot does not see. */
  snapshot?: AbstractSnapshot | undefined;
  /** Opens the feed in the background: before this handle's later writes, but after the return. */
  defer?: boolean | undefined;
  signal?: AbortSignal | undefined;
  keyEncoding?: string | Transcoder.PartialDecoder<K> | undefined;
  valueEncoding?: string | Transcoder.PartialDecoder<V> | undefined;
}

export type Change<K = string, V = string> =
  | { type: "put"; key: K; value: V; expiresAt?: Date }
  | { type: "del"; key: K }
  /** A range deletion. Its bounds are bytes, whatever the key encoding. */
  | { type: "clear"; gte: Buffer; lt?: Buffer }
  /** A server has written a hash, list, set, sorted set or stream. */
  | { type: "collection"; key: K; expiresAt?: Date }
  /** The bytes from `offset` on of a value that is too large to deliver whole. */
  | { type: "piece"; key: K; value: Buffer; offset: number; size: number; expiresAt?: Date };

export interface Commit<K = string, V = string> {
  sequence: number;
  time: Date;
  /** The `after` option that resumes after these changes. */
  token: string;
  /** This is a part of a large commit, and the next one continues it. */
  more: boolean;
  changes: Array<Change<K, V>>;
}

export interface ChangeFeed<K = string, V = string>
  extends AsyncIterableIterator<Commit<K, V>>, AsyncDisposable {
  /** Resumes after all commits that the feed has returned or passed over. */
  readonly token: string;
  /** Ends the iteration, also while it waits. Closing the database does the same. */
  close(): Promise<void>;
}

/** Changes any number of documents, each once, in many commits. The same call resumes the job. */
export interface BatchJobOptions {
  inBatches: boolean;
  /** A job with a name is remembered after its end, and never runs twice. */
  job?: string | undefined;
  /** Gets the number of documents changed so far. An exception stops the job. */
  progress?: ((changed: number) => unknown) | undefined;
  signal?: AbortSignal | undefined;
}

export interface BatchJobInfo {
  /** Generated if the job was given none. */
  name: string;
  description: string;
  changed: number;
  finished: boolean;
}

export interface BackupInfo {
  number: number;
  takenAt: Date;
  files: number;
  bytes: number;
}

export interface VerifyReport {
  files: number;
  bytes: number;
  entries: number;
  problems: string[];
}

/** What databases and transactions have in common. */
declare class Store<KDefault, VDefault>
  extends AbstractLevel<Buffer | Uint8Array | string, KDefault, VDefault> {
  /** Not tied to this class, so that it can be assigned to AbstractLevel. */
  hooks: AbstractDatabaseHooks<any>;

  put(key: KDefault, value: VDefault): Promise<void>;
  put<K = KDefault, V = VDefault>(key: K, value: V, options: PutOptions<K, V>): Promise<void>;
  del(key: KDefault): Promise<void>;
  del<K = KDefault>(key: K, options: DelOptions<K>): Promise<void>;
  batch(operations: Array<BatchOperation<typeof this, KDefault, VDefault>>): Promise<void>;
  batch<K = KDefault, V = VDefault>(
    operations: Array<BatchOperation<typeof this, K, V>>,
    options: BatchOptions<K, V>): Promise<void>;
  batch(): ChainedBatch<typeof this, KDefault, VDefault>;
  clear(): Promise<void>;
  clear<K = KDefault>(options: Range<AbstractClearOptions<K> & WriteOptions>): Promise<void>;
  iterator(): AbstractIterator<typeof this, KDefault, VDefault>;
  iterator<K = KDefault, V = VDefault>(options: Range<AbstractIteratorOptions<K, V>>):
    AbstractIterator<typeof this, K, V>;
  keys(): AbstractKeyIterator<typeof this, KDefault>;
  keys<K = KDefault>(options: Range<AbstractKeyIteratorOptions<K>>):
    AbstractKeyIterator<typeof this, K>;
  values(): AbstractValueIterator<typeof this, KDefault, VDefault>;
  values<K = KDefault, V = VDefault>(options: Range<AbstractValueIteratorOptions<K, V>>):
    AbstractValueIterator<typeof this, K, V>;

  /** These block the thread while they wait for the disk, as getSync() does. */
  putSync(key: KDefault, value: VDefault): void;
  putSync<K = KDefault, V = VDefault>(key: K, value: V, options: PutOptions<K, V>): void;
  delSync(key: KDefault): void;
  delSync<K = KDefault>(key: K, options: DelOptions<K>): void;
  entriesSync<K = KDefault, V = VDefault>(
    options?: Range<Omit<AbstractIteratorOptions<K, V>, "signal">>): IterableIterator<[K, V]>;

  /** Milliseconds left; Infinity if the key never expires, undefined if there is no such key. */
  ttl<K = KDefault>(key: K, options?: AbstractHasOptions<K>): Promise<number | undefined>;
  /** A server's hash (a Map), list, set or sorted set (a Map of scores); T is string or Buffer. */
  getCollection<T = string, K = KDefault>(key: K,
    options?: AbstractHasOptions<K> & { valueEncoding?: "utf8" | "buffer" }):
    Promise<Map<T, T> | T[] | Set<T> | Map<T, number> | undefined>;
  /** A duration counts from now. Resolves to whether the key exists. */
  expire<K = KDefault>(
    key: K, when: Instant | Duration, options?: DelOptions<K>): Promise<boolean>;
  /** Removes the expiry. Resolves to whether the key exists. */
  persist<K = KDefault>(key: K, options?: DelOptions<K>): Promise<boolean>;
  /** The sum is a BigInt if the delta is one, or if it is not a safe integer. */
  increment<K = KDefault>(
    key: K, delta?: number | bigint,
    options?: DelOptions<K> & TtlOptions): Promise<number | bigint>;
  /** Stores the value under the prefix and a newId(), and resolves to that key. */
  add(prefix: string, value: VDefault): Promise<string>;
  add<V = VDefault>(prefix: string, value: V, options: PutOptions<string, V>): Promise<string>;
  /** Stores the value only if the key is new, and resolves to whether it was. */
  insert(key: KDefault, value: VDefault): Promise<boolean>;
  insert<K = KDefault, V = VDefault>(key: K, value: V, options: PutOptions<K, V>): Promise<boolean>;
  /** Stores `desired` if the value equals `expected`. Undefined stands for an absent key. */
  compareAndSet<K = KDefault, V = VDefault>(key: K, expected: V | undefined,
    desired: V | undefined, options?: PutOptions<K, V>): Promise<boolean>;
  /** The part of a document at a path such as "address.city". */
  getPath<T = any, K = KDefault>(
    key: K, path: string, options?: AbstractHasOptions<K>): Promise<T | undefined>;
  /** Changes one document atomically. Resolves to false if there is no such key. */
  update<K = KDefault, V = Document<VDefault>>(key: K, update: Update<Fixed<V>>,
    options?: DelOptions<K> & TtlOptions & { upsert?: boolean }): Promise<boolean>;
  /**
   * Changes one document atomically, and keeps its TTL. The function changes its argument or returns
   * a new value, and runs again after a conflict. Resolves to the result, or to undefined if there
   * is no such key.
   */
  modify<V = Document<VDefault>, K = KDefault>(key: K, change: (document: Fixed<V>) => unknown,
    options?: DelOptions<K>): Promise<V | undefined>;
  /** Counts keys, whatever their values. */
  count(prefix?: Prefix, options?: { snapshot?: AbstractSnapshot }): Promise<number>;

  /** A query's documents have the database's value type, unless it names another: find<Order>(). */
  find<V = Document<VDefault>, K = KDefault>(prefix: Prefix, filter?: Filter<Fixed<V>>,
    options?: FindOptions<K, V>): AbstractIterator<typeof this, K, V>;
  findOne<V = Document<VDefault>, K = KDefault>(prefix: Prefix, filter?: Filter<Fixed<V>>,
    options?: Omit<FindOptions<K, V>, "limit">): Promise<Pair<K, V> | undefined>;
  /** Changes the first match atomically, and resolves to its new pair. */
  updateOne<V = Document<VDefault>>(prefix: Prefix, filter: Filter<Fixed<V>>,
    update: Update<Fixed<V>>, options?: Omit<UpdateWhereOptions<Fixed<V>>, "limit" | "skip">):
    Promise<Pair<KDefault, V> | undefined>;
  /** Counts the documents for each value of a field, or each element of its arrays. */
  countBy<T = any, V = Document<VDefault>>(prefix: Prefix, field: Field<Fixed<V>>,
    filter?: Filter<Fixed<V>>, options?: ReadQueryOptions): Promise<Map<T, number>>;
  findPage<V = Document<VDefault>, K = KDefault>(prefix: Prefix, filter: Filter<Fixed<V>>,
    options: FindOptions<K, V> & { limit: number }): Promise<Page<K, V>>;
  countWhere<V = Document<VDefault>>(prefix: Prefix, filter?: Filter<Fixed<V>>,
    options?: ReadQueryOptions<Fixed<V>>): Promise<number>;
  distinct<T = any, V = Document<VDefault>>(prefix: Prefix, field: Field<Fixed<V>>,
    filter?: Filter<Fixed<V>>, options?: ReadQueryOptions): Promise<T[]>;
  group<T = any, V = Document<VDefault>>(prefix: Prefix, grouping: Grouping,
    filter?: Filter<Fixed<V>>, options?: ReadQueryOptions): Promise<T[]>;
  explain<V = Document<VDefault>>(prefix: Prefix, filter?: Filter<Fixed<V>>,
    options?: ExplainOptions<Fixed<V>>): Promise<{ text: string; plan: any }>;
  /** These change all matches, by default in one commit, and resolve to their number. */
  updateWhere<V = Document<VDefault>>(prefix: Prefix, filter: Filter<Fixed<V>>,
    update: Update<Fixed<V>>,
    options?: UpdateWhereOptions<Fixed<V>> | BatchJobOptions): Promise<number>;
  deleteWhere<V = Document<VDefault>>(prefix: Prefix, filter: Filter<Fixed<V>>,
    options?: QueryOptions<Fixed<V>> | BatchJobOptions): Promise<number>;
}

export interface Transaction<KDefault = string, VDefault = string>
  extends Store<KDefault, VDefault> {
  /** Rejects with ASHLAR_CONFLICT if another commit changed what the transaction read. */
  commit(): Promise<void>;
  /** Does nothing if the transaction has ended. */
  rollback(): Promise<void>;
  savepoint(name: string): Promise<void>;
  rollbackTo(name: string): Promise<void>;
}

export declare class AshlarLevel<KDefault = string, VDefault = string>
  extends Store<KDefault, VDefault> {
  constructor(location: Location, options?: DatabaseOptions<KDefault, VDefault>);
  get location(): string;
  open(options?: OpenOptions): Promise<void>;

  begin(options?: TransactionOptions): Promise<Transaction<KDefault, VDefault>>;
  /**
   * Runs `body` and commits. After a conflict it runs again, by default up to 100 times. The body's
   * calls on the database join the transaction, and a nested transaction() is a savepoint.
   */
  transaction<T>(
    body: (transaction: Transaction<KDefault, VDefault>) => T | Promise<T>,
    options?: TransactionOptions & { retries?: number }): Promise<T>;
  /** A view of the database whose calls never join a transaction. */
  outside(): this;

  /** The commits of all writers, in order. Iterating waits for the next one. */
  changes<K = KDefault, V = VDefault>(options?: ChangeOptions<K, V>): ChangeFeed<K, V>;

  createIndex<V = Document<VDefault>>(
    name: string, options: IndexOptions<Fixed<V>>): Promise<void>;
  dropIndex(name: string): Promise<void>;
  rebuildIndex(name: string): Promise<void>;
  indexes(): Promise<IndexInfo[]>;

  /** The changes in batches that are unfinished or have a name. */
  batchJobs(): Promise<BatchJobInfo[]>;
  /** Stops and forgets one. Its changes stay. */
  removeBatchJob(name: string): Promise<void>;

  /** Resolves once all earlier writes are on disk. */
  sync(): Promise<void>;
  flush(): Promise<void>;
  compact(): Promise<void>;
  verify(): Promise<VerifyReport>;
  /** Estimates the stored bytes of the entries with start <= key < end. */
  approximateSize<K = KDefault>(
    start: K, end: K, options?: Pick<AbstractHasOptions<K>, "keyEncoding">): Promise<number>;
  statistics(): Promise<Record<string, any>>;
  checkpoint(destination: Location): Promise<void>;
  backup(folder: Location): Promise<BackupInfo>;
}

/** Connects to a folder that any number of processes share, or to a server's URL. */
export declare function connect<K = string, V = string>(
  target: Location, options?: DatabaseOptions<K, V>): Promise<AshlarLevel<K, V>>;

/** Creates an AshlarLevel and waits until it is open. */
export declare function open<K = string, V = string>(
  location: Location, options?: DatabaseOptions<K, V>): Promise<AshlarLevel<K, V>>;

export interface MemoryOptions<K, V>
  extends Pick<DatabaseOptions<K, V>, "keyEncoding" | "valueEncoding"> {
  /** Bytes of stored data; at least 4 MiB. The default is a quarter of the machine's memory. */
  sizeLimit?: number | undefined;
  /** Bytes for caches and buffers; at least 16 MiB. The default is a quarter of `sizeLimit`. */
  memoryBudget?: number | undefined;
}

/** Creates an empty database that has no files, and ends when it is closed. */
export declare function memory<K = string, V = string>(
  options?: MemoryOptions<K, V>): Promise<AshlarLevel<K, V>>;

/** 24 hexadecimal digits that sort by the time of the call. */
export declare function newId(): string;

export type KeyPart = string | number | bigint | Date;

/** Joins the parts with ":". Integers and times sort by value, and no string can forge a ":". */
export declare function makeKey(first: KeyPart | Instant, ...rest: Array<KeyPart | Instant>): string;

/** The parts of a key from makeKey(). An integer is a bigint only if a number cannot hold it. */
export declare function splitKey(key: string): KeyPart[];

/** The words of a text, in lower case and without accents. */
export declare function words(text: string): string[];

/** Restores the latest backup, or the one with this number, into a new folder. */
export declare function restoreBackup(
  folder: Location, destination: Location, options?: { number?: number }): Promise<BackupInfo>;

export {};
