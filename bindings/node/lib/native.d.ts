// The functions of the addon (native/), for checking the JavaScript of this folder.
import type { BatchJobInfo, IndexInfo } from "./index";
import type { groupingOf, indexOptionsOf } from "./query";

/** Names a database, snapshot, transaction, reader or feed. */
type Handle = number;
type Bytes = string | Uint8Array;
/** Undefined selects the database's durability. */
type OnDisk = boolean | undefined;
/** The call may be answered at once, and may then also throw. */
type Answer<T> = T | Promise<T>;
type Value = string | Buffer | undefined;

interface ConnectSettings {
  timeout: number;
  user: string;
  password: string | undefined;
  tlsCaFile: string;
  tlsCertificateFile: string;
  tlsKeyFile: string;
}

interface OpenSettings {
  createIfMissing: boolean;
  readOnly: boolean;
  onDisk: OnDisk;
  compression: number;
  memoryBudget: number | undefined;
  lockWait: number;
  logArchive: string;
}

interface Backup {
  number: number;
  takenAt: number;
  files: number;
  bytes: number;
}

/** The resume token follows only in the last chunk. */
export type Chunk = [ends: string, keys: Value, values: Value, resumeToken?: string];
type Entry = [key: string | Buffer, value: string | Buffer];
type QueryArguments = [source: Handle, prefix: Bytes, filter: string, limit: number,
  sort: unknown[] | undefined, others: object | undefined];
type TransactionSettings =
  [serializable: boolean, readOnly: boolean, onDisk: OnDisk, timeout: number];

// native/database_calls.cc
export function allowImmediateCalls(allows: boolean): void;
export function checkFolderPath(path: string): string;
export function create(): Handle;
export function open(database: Handle, path: string, settings: OpenSettings): Promise<void>;
export function memory(database: Handle, sizeLimit: number | undefined,
  memoryBudget: number | undefined): Promise<void>;
export function connect(database: Handle, target: string, settings: OpenSettings,
  connection: ConnectSettings): Promise<void>;
export function close(database: Handle): Promise<void>;
export function snapshot(database: Handle): Handle;
export function releaseSnapshot(snapshot: Handle): Promise<void> | undefined;
export function sync(database: Handle): Promise<void>;
export function flush(database: Handle): Promise<void>;
export function compact(database: Handle): Promise<void>;
export function checkpoint(database: Handle, folder: string): Promise<void>;
export function backup(database: Handle, folder: string): Promise<Backup>;
export function restoreBackup(database: Handle, folder: string, destination: string,
  number: number): Promise<Backup>;
export function verify(database: Handle):
  Promise<{ files: number; bytes: number; entries: number; problems: string[] }>;
export function approximateSize(database: Handle, from: Bytes, to: Bytes): Promise<number>;
export function statistics(database: Handle): Promise<string>;

// native/feed_calls.cc
export function openFeed(source: Handle, prefix: Bytes,
  after: string, defer: boolean): { handle: Handle; token: string | Promise<string> };
export function readFeed(feed: Handle, keyFormat: number, valueFormat: number):
  Promise<[numbers: string, entries: Chunk, tokens: string[], token: string]>;
export function releaseFeed(feed: Handle): void;

// native/key_calls.cc
export function get(source: Handle, key: Bytes, asText: boolean): Answer<Value>;
export function getTextSync(source: Handle, key: Bytes): Value;
export function getBytesSync(source: Handle, key: Bytes, slab: Buffer,
  offset: number): number | Buffer | undefined;
export function getMany(source: Handle, keys: Bytes[], asText: boolean): Answer<Value[]>;
export function hasMany(source: Handle, keys: Bytes[]): Answer<boolean[]>;
export function write(source: Handle, onDisk: OnDisk, key: Bytes, value?: Bytes,
  ttl?: number): Answer<void>;
export function writeMany(source: Handle, onDisk: OnDisk,
  writes: (Bytes | number | undefined)[]): Answer<void>;
export function writeSync(source: Handle, onDisk: OnDisk, key: Bytes, value?: Bytes,
  ttl?: number): void;
export function compareAndSet(source: Handle, onDisk: OnDisk, key: Bytes,
  expected: Bytes | undefined, desired: Bytes | undefined, ttl: number): Answer<boolean>;
export function getPath(source: Handle, key: Bytes, path: string): Answer<string | undefined>;
export function clear(source: Handle, onDisk: OnDisk, from: Bytes, to: Bytes | undefined,
  reverse: boolean, limit: number): Answer<void>;
export function increment(source: Handle, onDisk: OnDisk, key: Bytes, delta: bigint,
  ttl: number): Answer<bigint>;
export function update(source: Handle, onDisk: OnDisk, key: Bytes, update: string,
  upsert: boolean, ttl: number): Answer<boolean>;
export function rewrite(transaction: Handle, onDisk: OnDisk, key: Bytes, stored: string,
  before: string, after: string): Answer<boolean>;
export function getCollection(source: Handle, key: Bytes, asText: boolean): Answer<
  { type: 1 | 2 | 3 | 4; elements: { member: Bytes; value: Bytes; score: number }[] } | undefined>;
export function ttl(source: Handle, key: Bytes): Answer<number | undefined>;
export function expire(source: Handle, onDisk: OnDisk, key: Bytes, time: number,
  isFromNow: boolean): Answer<boolean>;
export function persist(source: Handle, onDisk: OnDisk, key: Bytes): Answer<boolean>;

// native/query_calls.cc
export function openRange(source: Handle, from: Bytes, to: Bytes | undefined,
  reverse: boolean, synchronous: boolean, hasLimit: boolean): Handle;
export function openQuery(...query: [...QueryArguments, use: number]): Handle;
export function findOne(...query: QueryArguments): Answer<Entry | undefined>;
export function read(reader: Handle, limit: number, keyFormat: number,
  valueFormat: number, isFinal: boolean): Answer<Chunk>;
export function readSync(reader: Handle, limit: number, keyFormat: number,
  valueFormat: number, isFinal: boolean): Chunk;
export function seek(reader: Handle, from: Bytes, to: Bytes | undefined): void;
export function abort(reader: Handle): void;
export function releaseReader(reader: Handle, synchronous: boolean): Promise<void> | undefined;
export function count(source: Handle, prefix: Bytes): Answer<number>;
export function countWhere(reader: Handle): Answer<number>;
export function distinct(reader: Handle, field: string): Answer<string>;
export function group(reader: Handle, grouping: ReturnType<typeof groupingOf>): Answer<string>;
export function explain(reader: Handle): Answer<{ text: string; json: string }>;
export function updateWhere(reader: Handle, update: string): Answer<number>;
export function updateOne(reader: Handle, update: string): Answer<Entry | undefined>;
export function countBy(reader: Handle, field: string): Answer<string>;
export function joinKey(parts: string[]): string;
export function parseKey(key: string): string[];
export function newId(): string;
export function words(text: string): string[];
export function deleteWhere(reader: Handle): Answer<number>;
export function startBatchJob(
  reader: Handle, update: string | undefined, name: string): Promise<void>;
export function advanceBatchJob(reader: Handle): Promise<BatchJobInfo>;
export function batchJobs(database: Handle): Promise<BatchJobInfo[]>;
export function removeBatchJob(database: Handle, name: string): Promise<void>;
export function createIndex(database: Handle, name: string,
  options: ReturnType<typeof indexOptionsOf>): Promise<void>;
export function dropIndex(database: Handle, name: string): Promise<void>;
export function rebuildIndex(database: Handle, name: string): Promise<void>;
export function indexes(database: Handle): Promise<IndexInfo[]>;

// native/transaction_calls.cc
export function createAttempts(database: Handle,
  ...settings: [...TransactionSettings, retries: number]): Handle;
export function begin(source: Handle, ...settings: TransactionSettings): Answer<Handle>;
export function end(transaction: Handle, commits: boolean): Answer<void>;
export function judgeAttempt(attempts: Handle, isConflict: boolean): number | undefined;
export function savepoint(transaction: Handle, name: string, onDisk?: OnDisk): Answer<void>;
export function rollbackTo(transaction: Handle, name: string): Answer<void>;
