// The database: opening and closing, transactions, indexes and maintenance.
"use strict";

const fs = require("node:fs/promises");
const path = require("node:path");
const native = require("./native");
const { choice, failure, folder, invalid, milliseconds, onDisk, text, wholeNumber } =
  require("./arguments");
const { ChangeFeed } = require("./feed");
const { kDatabase, outsideView, scopeOf } = require("./joining");
const { Snapshot, kHandle, requireOpen, whenOpen } = require("./level");
const { paced } = require("./pacing");
const { indexOptionsOf } = require("./query");
const { Retries } = require("./retries");
const { CONNECTION, ENTRY, OPEN, checkCallbackCount, checkCalls, checkConstructor, checkCount,
  checkOptions } = require("./signatures");
const { Store, encodeKey, methodsOf } = require("./store");
const { Transaction, kBegin, kRun, settingsOf } = require("./transaction");

// Compression in include/ashlar/options.h. The booleans are classic-level's.
const COMPRESSIONS = { none: 0, lz4: 1, snappy: 2, zstd: 3, false: 0, true: 1 };
const DEFAULT_RETRIES = 100;
const DEFAULT_TIMEOUT_MS = 10000;
const CONSTRUCTOR = [...OPEN, ...ENTRY];
const URL_START = /^[a-z][a-z\d+]+:\/\//i;

function openOptionsOf(options) {
  const { memoryBudget, logArchive } = options;
  return {
    createIfMissing: options.createIfMissing && !options.readOnly,
    readOnly: Boolean(options.readOnly),
    onDisk: onDisk(options),
    compression: choice(options.compression ?? "lz4", "compression", COMPRESSIONS),
    memoryBudget:
      memoryBudget === undefined ? undefined : wholeNumber(memoryBudget, "memoryBudget"),
    lockWait: milliseconds(options.lockWait ?? 0, "lockWait"),
    logArchive: logArchive === undefined ? "" : folder(logArchive, "logArchive"),
  };
}

function connectOptionsOf(options) {
  const file = (name) => (options[name] === undefined ? "" : folder(options[name], name));
  return {
    timeout: milliseconds(options.replyTimeout ?? DEFAULT_TIMEOUT_MS, "replyTimeout"),
    user: text(options.user ?? "", "user"),
    password: options.password === undefined ? undefined : text(options.password, "password"),
    tlsCaFile: file("tlsCaFile"),
    tlsCertificateFile: file("tlsCertificateFile"),
    tlsKeyFile: file("tlsKeyFile"),
  };
}

// Gives an error the code and words that software built on level looks for.
function asOpenError(error, location) {
  if (error.locked) error.code = "LEVEL_LOCKED";
  if (error.code === "ASHLAR_NOT_FOUND") {
    error.message = `Database ${location} does not exist (${error.message})`;
  }
  return error;
}

const exists = (file) => fs.access(file).then(() => true, () => false);
const backupOf = (backup) => ({ ...backup, takenAt: new Date(backup.takenAt) });

class AshlarLevel extends Store {
  static #METHODS = methodsOf(Store, AshlarLevel);

  #location;
  #retries = new Retries();

  constructor(location, options) {
    const checked = folder(location, "the location");
    checkCount("AshlarLevel", arguments, 2);
    super({
      createIfMissing: true,
      errorIfExists: true,
      explicitSnapshots: true,
      additionalMethods: AshlarLevel.#METHODS,
    }, options);
    this.#location = checked;
    this[kDatabase] = this;
    this[kHandle] = 0;
    checkConstructor(this, "open", options, CONSTRUCTOR);
  }

  get location() {
    if (!URL_START.test(this.#location)) return this.#location;
    return this.#location.replace(/[?&]password=.*/s, "").replace(/(\/\/[^:]*):.*@/s, "$1@");
  }

  async _open(options) {
    const settings = openOptionsOf(options);
    const connection = options.connect ? connectOptionsOf(options) : undefined;
    const isServer = connection && URL_START.test(this.#location);
    const unused = !connection && CONNECTION.find((name) => options[name] !== undefined);
    if (unused) throw invalid(`${unused} is an option of connect()`);
    if (isServer && options.errorIfExists) throw invalid("errorIfExists needs a folder");
    const location = isServer ? this.#location : await this.#prepareFolder(options, settings);
    const handle = native.create();
    try {
      await (connection
        ? native.connect(handle, location, settings, connection)
        : native.open(handle, location, settings));
    } catch (error) {
      await native.close(handle);
      throw asOpenError(error, location);
    }
    this[kHandle] = handle;
  }

  // If the engine reports lost writes, it has closed all the same, but abstract-level takes the
  // database to be open again. Calls then fail, and a second close() succeeds.
  async _close() {
    const handle = this[kHandle];
    this[kHandle] = 0;
    if (handle !== 0) await paced(() => native.close(handle));
  }

  _snapshot(options) {
    return new Snapshot(this, options);
  }

  begin(options) {
    return whenOpen(this, async () => {
      const transaction = new Transaction(this, options);
      await transaction[kBegin](this[kHandle]);
      return transaction;
    });
  }

  async transaction(body, options) {
    if (typeof body !== "function") throw invalid("the transaction's body must be a function");
    const retries = wholeNumber(options?.retries ?? DEFAULT_RETRIES, "retries");
    const parent = scopeOf(this)?.transaction;
    const attempt = (attempts) => {
      requireOpen(parent ?? this);
      return new Transaction(this, options, parent)[kRun](attempts, body);
    };
    return whenOpen(this, () => {
      // After a conflict, only the outermost body can run again.
      if (parent) return attempt();
      const attempts = native.createAttempts(this[kHandle], ...settingsOf(options), retries);
      return this.#retries.run(attempts, attempt);
    });
  }

  modify(key, change, options) {
    return this.transaction((transaction) => transaction.modify(key, change, options));
  }

  outside() {
    if (this.status !== "opening") requireOpen(this);
    return outsideView(this, this);
  }

  changes(options) {
    if (this.status !== "opening") requireOpen(this);
    return new ChangeFeed(this, options);
  }

  createIndex(name, options) {
    return whenOpen(this, () =>
      native.createIndex(this[kHandle], text(name, "the name"), indexOptionsOf(options)));
  }

  dropIndex(name) {
    return whenOpen(this, () => native.dropIndex(this[kHandle], text(name, "the name")));
  }

  rebuildIndex(name) {
    return whenOpen(this, () => native.rebuildIndex(this[kHandle], text(name, "the name")));
  }

  indexes() {
    return whenOpen(this, () => native.indexes(this[kHandle]));
  }

  batchJobs() {
    return whenOpen(this, () => native.batchJobs(this[kHandle]));
  }

  removeBatchJob(name) {
    return whenOpen(this, () => native.removeBatchJob(this[kHandle], text(name, "the name")));
  }

  sync() {
    return whenOpen(this, () => native.sync(this[kHandle]));
  }

  flush() {
    return whenOpen(this, () => native.flush(this[kHandle]));
  }

  compact() {
    return whenOpen(this, () => native.compact(this[kHandle]));
  }

  verify() {
    return whenOpen(this, () => native.verify(this[kHandle]));
  }

  approximateSize(start, end, options) {
    return whenOpen(this, () => native.approximateSize(this[kHandle],
      encodeKey(this, start, options), encodeKey(this, end, options)));
  }

  statistics() {
    return whenOpen(this, () => native.statistics(this[kHandle])).then(JSON.parse);
  }

  checkpoint(destination) {
    return whenOpen(this, () =>
      native.checkpoint(this[kHandle], folder(destination, "the destination")));
  }

  backup(backups) {
    return whenOpen(this, () =>
      native.backup(this[kHandle], folder(backups, "the folder"))).then(backupOf);
  }

  async #prepareFolder(options, settings) {
    const location = path.resolve(this.#location);
    if (options.errorIfExists && await exists(path.join(location, "CURRENT"))) {
      throw failure("ASHLAR_INVALID_ARGUMENT", `Database ${location} already exists`);
    }
    native.checkFolderPath(this.#location);
    if (settings.createIfMissing) await fs.mkdir(path.dirname(location), { recursive: true });
    return location;
  }
}

checkCalls(AshlarLevel);

async function open(location, options) {
  checkCount("open", arguments, 2);
  checkOptions("open", options, CONSTRUCTOR);
  const db = new AshlarLevel(location, options);
  try {
    await db.open();
  } catch (error) {
    // abstract-level says only that the database failed to open.
    const { code, message } = error.cause ?? {};
    const explains = ["ASHLAR_INVALID_ARGUMENT", "LEVEL_LOCKED"].includes(code) || options?.connect;
    if (explains && message) error.message += `: ${message}`;
    throw error;
  }
  return db;
}

async function connect(target, options) {
  checkCount("connect", arguments, 2);
  const given = checkOptions("connect", options, CONSTRUCTOR);
  const isServer = target instanceof URL && target.protocol !== "file:";
  return open(isServer ? target.href : target, { ...given, connect: true });
}

// Takes over a database that memory() has created. It can be opened only once.
class MemoryLevel extends AshlarLevel {
  #handle;

  constructor(handle, encodings) {
    super(":memory:", encodings);
    this.#handle = handle;
    Object.assign(this.supports,
      { permanence: false, createIfMissing: false, errorIfExists: false });
  }

  async _open() {
    if (this.#handle === 0) throw invalid("a database in memory ends when it is closed");
    this[kHandle] = this.#handle;
    this.#handle = 0;
  }
}

async function memory(options) {
  checkCount("memory", arguments, 1);
  const { sizeLimit, memoryBudget, ...encodings } =
    checkOptions("memory", options, ["sizeLimit", "memoryBudget", ...ENTRY]);
  const bytes = (value, name) => (value === undefined ? undefined : wholeNumber(value, name));
  const handle = native.create();
  try {
    await native.memory(handle, bytes(sizeLimit, "sizeLimit"), bytes(memoryBudget, "memoryBudget"));
    const db = new MemoryLevel(handle, encodings);
    await db.open();
    return db;
  } catch (error) {
    await native.close(handle);
    throw error;
  }
}

async function restoreBackup(backups, destination, options) {
  checkCount("restoreBackup", arguments, 3);
  const number = wholeNumber(checkOptions("restoreBackup", options, ["number"]).number ?? 0, "number");
  const [from, to] = [folder(backups, "the folder"), folder(destination, "the destination")];
  const handle = native.create();
  try {
    return backupOf(await native.restoreBackup(handle, from, to, number));
  } finally {
    await native.close(handle);
  }
}

function newId() {
  checkCallbackCount("newId", arguments, 0);
  return native.newId();
}

function words(given) {
  checkCallbackCount("words", arguments, 1);
  return native.words(typeof given === "string" ? given : text(given, "the text"));
}

module.exports = { AshlarLevel, connect, memory, newId, open, restoreBackup, words };
