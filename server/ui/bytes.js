// Keys and values are arbitrary bytes. These functions convert them to text and back without loss.

const encoder = new TextEncoder();
const decoder = new TextDecoder('utf-8', {fatal: true, ignoreBOM: true});
// Characters that are invisible, reorder text or, like CR, are altered by a text field.
const UNSAFE = String.raw`[\p{C}\p{Zl}\p{Zp}\p{Default_Ignorable_Code_Point}]`;
// Some of them shape their neighbors, and so are part of the text there. Elsewhere they would make
// two different keys look equal.
const SHAPING = [
  String.raw`(?<=\p{Extended_Pictographic})[\uFE0E\uFE0F]`,
  String.raw`(?<=[\p{Extended_Pictographic}\p{Emoji_Modifier}]\uFE0F?)\u200D(?=\p{Emoji})`,
  String.raw`(?<=[#*\d])\uFE0F(?=\u20E3)`,                // keycaps
  String.raw`\u{1F3F4}[\u{E0061}-\u{E007A}]{5}\u{E007F}`,  // flags of regions
  String.raw`(?<=[\u0620-\u0DFF])[\u200C\u200D]`,         // joiners in Arabic and Indic scripts
  String.raw`(?<=\p{Script=Han})\p{Variation_Selector}`,
].join('|');
const SPECIAL = new RegExp(String.raw`(${SHAPING})|\\|${UNSAFE}`, 'gu');
const SHORT_ESCAPES = {'\\': '\\\\', '\n': '\\n', '\r': '\\r', '\t': '\\t'};
const UNESCAPED = {'\\': '\\', n: '\n', r: '\r', t: '\t'};
// A run of well-formed UTF-8 (RFC 3629), or one byte that is not, in a string with one character
// for each byte.
const TAIL = '[\x80-\xbf]';
const RUN = new RegExp(
  `((?:[^\x80-\xff]+|[\xc2-\xdf]${TAIL}|` +
  `(?:\xe0[\xa0-\xbf]|[\xe1-\xec\xee\xef]${TAIL}|\xed[\x80-\x9f])${TAIL}|` +
  `(?:\xf0[\x90-\xbf]|[\xf1-\xf3]${TAIL}|\xf4[\x80-\x8f])${TAIL}${TAIL})+)|[^]`, 'g');

const toBinary = (bytes) => Array.from(bytes, (byte) => String.fromCharCode(byte)).join('');
const fromBinary = (binary) => Uint8Array.from(binary, (unit) => unit.charCodeAt(0));
const hexOf = (bytes, prefix) =>
  Array.from(bytes, (byte) => prefix + byte.toString(16).padStart(2, '0')).join('');

export const toBase64 = (bytes) => btoa(toBinary(bytes));
export const toUrl = (bytes) => hexOf(bytes, '%');
export const fromText = (text) => encoder.encode(text);

// The key or value of a scanned item, which is text or base64.
export const fieldOf = (item, name) =>
  (name in item ? fromText(item[name]) : fromBinary(atob(item[`${name}_b64`])));

// At most `limit` bytes. They end between two UTF-8 characters, because a part of one would be
// shown as escapes.
export function truncated(bytes, limit) {
  let end = limit;
  while (end > limit - 3 && (bytes[end] & 0xc0) === 0x80) --end;
  return bytes.subarray(0, end);
}

// The bytes as text, or null if a text field cannot show them as they are.
export function toText(bytes) {
  try {
    const text = decoder.decode(bytes);
    for (const [match, shaping] of text.matchAll(SPECIAL)) {
      if (!shaping && !'\\\n\t'.includes(match)) return null;
    }
    return text;
  } catch {
    return null;
  }
}

const escapeText = (text) => text.replace(SPECIAL, (match, shaping) =>
  shaping ?? SHORT_ESCAPES[match] ?? hexOf(fromText(match), '\\x'));

// One line: visible characters stay, and everything else becomes \\, \n, \r, \t or \xff.
export const toEscaped = (bytes) => toBinary(bytes).replace(RUN, (match, isUtf8) =>
  (isUtf8 ? escapeText(decoder.decode(fromBinary(match))) : hexOf(fromBinary(match), '\\x')));

// Throws a SyntaxError for an unknown escape.
export function fromEscaped(text) {
  return fromBinary(toBinary(fromText(text)).replace(/\\(x[0-9a-fA-F]{2}|[!-~]?)/g, (_, code) => {
    if (code.length === 3) return String.fromCharCode(parseInt(code.slice(1), 16));
    if (code in UNESCAPED) return UNESCAPED[code];
    throw new SyntaxError(
      `unknown escape \\${code}; write a backslash as \\\\ and a byte as \\xff`);
  }));
}
