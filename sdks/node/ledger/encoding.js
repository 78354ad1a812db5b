// encoding.js: encodes events by the schema of GET /schema (docs/formats/wire.md).

/** @import * as api from '../ledger.js' */
import {invalid} from './errors.js';

const OPTIONS_OF_CALLS = ['atomic', 'validUntil', 'expiresIn'];
const HEX_OF_BYTE = Array.from({length: 256}, (_, byte) => byte.toString(16).padStart(2, '0'));

/** @param {Uint8Array} bytes */
export function toHex(bytes) {
  let hex = '';
  for (const byte of bytes) hex += HEX_OF_BYTE[byte];
  return hex;
}

/** @param {number} digits */
export const isHexOf = (digits) => (/** @type {unknown} */ value) => typeof value === 'string' && value.length === digits && !/[^0-9a-f]/i.test(value);

/** UTF-8 has no form for half a surrogate pair.  @param {unknown} value @returns {value is string} */
export const isUnicode = (value) => typeof value === 'string' && !/\p{Cs}/u.test(value);

/** The digits must have been checked.  @param {string} hex */
export function fromHex(hex) {
  const digit = (/** @type {number} */ at) => (hex.charCodeAt(at) & 15) + 9 * (hex.charCodeAt(at) >> 6);
  const bytes = new Uint8Array(hex.length / 2);
  for (let i = 0; i < bytes.length; i++) bytes[i] = 16 * digit(2 * i) + digit(2 * i + 1);
  return bytes;
}

/** @param {ArrayLike<number>[]} parts */
export function join(parts) {
  const all = new Uint8Array(parts.reduce((sum, part) => sum + part.length, 0));
  let at = 0;
  for (const part of parts) {
    all.set(part, at);
    at += part.length;
  }
  return all;
}

/** @param {number} number @returns {number[]} */
const varint = (number) => (number < 128 ? [number] : [128 | (number & 127), ...varint(number >>> 7)]);

/** @param {unknown} value @param {string} place @param {{width: number, signed?: boolean, max?: number}} kind */
export function integer(value, place, {width, signed, max}) {
  const exact = typeof value === 'bigint' || Number.isSafeInteger(value) || (typeof value === 'string' && /^-?\d{1,20}$/.test(value));
  if (!exact) throw invalid(place, 'must be an integer; from 2^53 on, use a BigInt or a string');
  const number = BigInt(String(value));
  const end = 1n << BigInt(8 * width - (signed ? 1 : 0));
  const least = signed ? -end : 0n;
  const most = max === undefined ? end - 1n : BigInt(max);
  if (number < least || number > most) throw invalid(place, `must be ${least} to ${most}`);
  const bytes = [];
  for (let rest = number; bytes.length < width; rest >>= 8n) bytes.push(Number(rest & 255n));
  return bytes;
}

/** @param {unknown} value @param {string} place @param {number} [width] */
export function binary(value, place, width) {
  const isHex = typeof value === 'string' && value.length % 2 === 0 && !/[^0-9a-f]/i.test(value);
  const bytes = isHex ? fromHex(value) : value;
  if (!(bytes instanceof Uint8Array)) throw invalid(place, 'must be hex digits or a Uint8Array');
  if (width && bytes.length !== width) throw invalid(place, `must have ${width} bytes`);
  return bytes;
}

/** @param {unknown} value @param {string} place */
function text(value, place) {
  if (!isUnicode(value) || value.includes('\0')) throw invalid(place, 'must be Unicode text without U+0000');
  return new TextEncoder().encode(value);
}

/** @param {api.Field} field @param {Uint8Array} bytes @param {string} place */
function withLength({max = 0}, bytes, place) {
  if (bytes.length > max) throw invalid(place, `must have at most ${max} bytes`);
  return join([varint(bytes.length), bytes]);
}

/** @param {api.Field} field @param {unknown} items @param {string} place */
function list({max = 0, fields}, items, place) {
  if (!Array.isArray(items) || items.length > max) throw invalid(place, `must be a list of at most ${max} items`);
  const encoded = items.map((item, i) => (fields ? record(fields, item, `${place}[${i}]`) : binary(item, `${place}[${i}]`, 32)));
  return join([varint(items.length), ...encoded]);
}

/** A value of an enumeration goes by its name, in letters of either case, or by its number.
 * @param {api.Field} field @param {unknown} value @param {string} place */
function numberOf({max, values}, value, place) {
  if (max === 1 && typeof value === 'boolean') return Number(value);
  if (!values || typeof value !== 'string' || /^-?\d+$/.test(value)) return value;
  const named = values.find(({name}) => name.toLowerCase() === value.toLowerCase());
  if (!named) throw invalid(place, `must be an integer or one of ${values.map(({name}) => `"${name}"`).join(', ')}`);
  return named.value;
}

/** @param {api.Field} field @param {any} value @param {string} place @returns {ArrayLike<number>} */
function encodeValue(field, value, place) {
  switch (field.form) {
    case 'integer': return integer(numberOf(field, value, place), place, field);
    case 'hex': return binary(value, place, field.width);
    case 'text': return withLength(field, text(value, place), place);
    case 'bytes': return withLength(field, binary(value, place), place);
    case 'amount': return join([integer(value.asset, `${place}.asset`, {width: 1}), integer(value.units, `${place}.units`, {width: 8})]);
    case 'hashes':
    case 'records': return list(field, value, place);
    default: throw invalid(place, `has the kind ${field.kind}, which needs a newer client`);
  }
}

/** @param {api.Field} field */
const isRequired = (field) => !field.optional && field.form !== 'records';

/** @param {api.Field[]} fields @param {unknown} object @param {string} place */
function record(fields, object, place) {
  if (typeof object !== 'object' || !object) throw invalid(place, 'must be an object');
  const values = new Map(Object.entries(object));
  for (const name of values.keys()) {
    if (!fields.some((field) => field.name === name)) throw invalid(place, `has no field ${name}`);
  }
  return join(fields.flatMap((field) => {
    const value = values.get(field.name) ?? null;
    if (value !== null) return [field.optional ? [1] : [], encodeValue(field, value, `${place}.${field.name}`)];
    if (!isRequired(field)) return [[0]];
    throw invalid(`${place}.${field.name}`, 'is missing');
  }));
}

/** A program from before an upgrade lacks the fields that it added, and goes on with the version that it knows.
 * @param {api.EventType} type @param {unknown} payload */
function versionOf({fields, version}, payload) {
  const names = Object.keys(payload ?? {});
  const known = Math.max(1, ...fields.filter(({name}) => names.includes(name)).map(({since = 1}) => since));
  return Math.min(version, ...fields.filter(isRequired).flatMap(({since = 1}) => (since > known ? [since - 1] : [])));
}

/** @param {api.EventType} type @param {unknown} payload */
function frame(type, payload) {
  const version = versionOf(type, payload);
  const bytes = record(type.fields.filter(({since = 1}) => since <= version), payload, type.name);
  return join([integer(type.type, 'the type', {width: 2}), [version], varint(bytes.length), bytes]);
}

/** The marker of an atomic transaction comes last, so that the events keep their indexes.
 * @param {api.Schema} schema @param {api.Event | api.Event[]} events @param {boolean} atomic */
export function encodeEvents(schema, events, atomic) {
  const frames = [events].flat().map((event) => {
    const type = schema.events.find(({name}) => name === event?.type);
    if (!type) throw invalid(`the event ${event?.type}`, `is none of ${schema.events.map(({name}) => name).join(', ')}`);
    const option = OPTIONS_OF_CALLS.find((name) => name in event);
    if (option) throw invalid(option, 'is an option of the call, and no member of an event');
    return frame(type, event.payload);
  });
  if (!frames.length) throw invalid('a transaction', 'needs an event');
  if (!atomic) return frames;
  if (!schema.atomic) throw invalid('an atomic transaction', 'needs a ledger that records its rules; to let each event count by itself, pass atomic: false');
  return [...frames, frame(schema.atomic, {reserved: 0})];
}
