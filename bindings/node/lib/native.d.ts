// The functions of the addon (native/), for checking the JavaScript of this folder.
import type { BatchJobInfo, IndexInfo } from "./index";
import type { Query, groupingOf, indexOptionsOf } from "./query";

/** Names a database, snapshot, transaction, reader or feed. */
type Handle = number;
type Bytes = string | Uint8Array;
/** Undefined selects the database's durability. */
type OnDisk = boolean | undefined;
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

interface Chunk {
  count: number;
  keys: Value;
  values: Value;
  ends: Uint32Array;
  isLast: boolean;
  resumeToken: string;
}

interface Commit {
  sequence: number;
  time: number;
  token: string;
  more: boolean;
  changes: {
    kind: number; key: Bytes; value: Bytes; offset: number; size: number; expiresAt: number;
  }[];
}

// native/database_calls.cc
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
export function begin(database: Handle, serializable: boolean, readOnly: boolean, onDisk: OnDisk,
  timeout: number, conflicts: number, isLast: boolean): Handle | Promise<Handle>;
export function pauseAfter(conflicts: number): number;
export function end(transaction: Handle, commits: boolean): Promise<void>;
export function savepoint(transaction: Handle, name: string, onDisk?: OnDisk): Promise<void>;
export function confirmWrites(transaction: Handle): Promise<void>;
export function rollbackTo(transaction: Handle, name: string): Promise<void>;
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
export function readFeed(feed: Handle, keysAsText: boolean,
  valuesAsText: boolean): Promise<{ commits: Commit[]; token: string }>;
export function releaseFeed(feed: Handle): void;

// native/key_calls.cc
export function get(source: Handle, key: Bytes, asText: boolean): Promise<Value>;
export function getTextSync(source: Handle, key: Bytes): Value;
export function getBytesSync(source: Handle, key: Bytes, slab: Buffer,
  offset: number): number | Buffer | undefined;
export function getMany(source: Handle, keys: Bytes[], asText: boolean): Promise<Value[]>;
export function hasMany(source: Handle, keys: Bytes[]): Promise<boolean[]>;
export function write(source: Handle, onDisk: OnDisk, key: Bytes, value?: Bytes,
  ttl?: number): Promise<void>;
export function writeMany(source: Handle, onDisk: OnDisk,
  writes: (Bytes | number | undefined)[]): Promise<void>;
export function writeSync(source: Handle, onDisk: OnDisk, key: Bytes, value?: Bytes,
  ttl?: number): void;
export function compareAndSet(source: Handle, onDisk: OnDisk, key: Bytes,
  expected: Bytes | undefined, desired: Bytes | undefined, ttl: number): Promise<boolean>;
export function getPath(source: Handle, key: Bytes, path: string): Promise<string | undefined>;
export function clear(source: Handle, onDisk: OnDisk, from: Bytes, to: Bytes | undefined,
  reverse: boolean, limit: number): Promise<void>;
export function increment(source: Handle, onDisk: OnDisk, key: Bytes, delta: bigint,
  ttl: number): Promise<bigint>;
export function update(source: Handle, onDisk: OnDisk, key: Bytes, update: string,
  upsert: boolean, ttl: number): Promise<boolean>;
export function getCollection(source: Handle, key: Bytes, asText: boolean): Promise<
  { type: 1 | 2 | 3 | 4; elements: { member: Bytes; value: Bytes; score: number }[] } | undefined>;
export function ttl(source: Handle, key: Bytes): Promise<number | undefined>;
export function expire(source: Handle, onDisk: OnDisk, key: Bytes, time: number,
  isFromNow: boolean): Promise<boolean>;
export function persist(source: Handle, onDisk: OnDisk, key: Bytes): Promise<boolean>;

// native/query_calls.cc
export function openRange(source: Handle, from: Bytes, to: Bytes | undefined,
  reverse: boolean, synchronous: boolean, hasLimit: boolean): Handle;
export function openQuery(source: Handle, query: Query, use: number): Handle;
export function read(reader: Handle, limit: number, keyFormat: number,
  valueFormat: number): Promise<Chunk>;
export function readSync(reader: Handle, limit: number, keyFormat: number,
  valueFormat: number): Chunk;
export function seek(reader: Handle, from: Bytes, to: Bytes | undefined): void;
export function abort(reader: Handle): void;
export function releaseReader(reader: Handle, synchronous: boolean): Promise<void> | undefined;
export function count(source: Handle, prefix: Bytes): Promise<number>;
export function countWhere(reader: Handle): Promise<number>;
export function distinct(reader: Handle, field: string): Promise<string>;
export function group(reader: Handle, grouping: ReturnType<typeof groupingOf>): Promise<string>;
export function explain(reader: Handle): Promise<{ text: string; json: string }>;
export function updateWhere(reader: Handle, update: string): Promise<number>;
export function updateOne(reader: Handle, update: string):
  Promise<{ key: Buffer; value: Buffer } | undefined>;
export function countBy(reader: Handle, field: string): Promise<string>;
export function joinKey(parts: string[]): string;
export function parseKey(key: string): string[];
export function newId(): string;
export function words(text: string): string[];
export function deleteWhere(reader: Handle): Promise<number>;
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
