// Keys and values are arbitrary bytes. These functions convert them to text and back without loss.

const encoder = new TextEncoder();
const decoder = new TextDecoder('utf-8', {fatal: true, ignoreBOM: true});
// Characters that are invisible, reorder text or, like CR, are altered by a text field.
const UNSAFE = /[\p{C}\p{Zl}\p{Zp}\p{Default_Ignorable_Code_Point}]/u;
const SHORT_ESCAPES = {'\\': '\\\\', '\n': '\\n', '\r': '\\r', '\t': '\\t'};
const UNESCAPED = {'\\': '\\', n: '\n', r: '\r', t: '\t'};
// Well-formed UTF-8 sequences (RFC 3629), in a string with one character for each byte.
const TAIL = '[\x80-\xbf]';
const SEQUENCE = new RegExp(
  `([\xc2-\xdf]${TAIL}|(?:\xe0[\xa0-\xbf]|[\xe1-\xec\xee\xef]${TAIL}|\xed[\x80-\x9f])${TAIL}|` +
  `(?:\xf0[\x90-\xbf]|[\xf1-\xf3]${TAIL}|\xf4[\x80-\x8f])${TAIL}${TAIL})|[^ -[\\]-~]`, 'g');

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

// The bytes as text, or null if a text field cannot show them as they are.
export function toText(bytes) {
  try {
    const text = decoder.decode(bytes);
    return UNSAFE.test(text.replace(/[\n\t]/g, '')) ? null : text;
  } catch {
    return null;
  }
}

// One line: visible characters stay, and everything else becomes \\, \n, \r, \t or \xff.
export function toEscaped(bytes) {
  return toBinary(bytes).replace(SEQUENCE, (match, isUtf8) => {
    const character = isUtf8 && decoder.decode(fromBinary(match));
    if (character && !UNSAFE.test(character)) return character;
    return SHORT_ESCAPES[match] ?? hexOf(fromBinary(match), '\\x');
  });
}

// Throws a SyntaxError for an unknown escape.
export function fromEscaped(text) {
  return fromBinary(toBinary(fromText(text)).replace(/\\(x[0-9a-fA-F]{2}|[!-~]?)/g, (_, code) => {
    if (code.length === 3) return String.fromCharCode(parseInt(code.slice(1), 16));
    if (code in UNESCAPED) return UNESCAPED[code];
    throw new SyntaxError(
      `unknown escape \\${code}; write a backslash as \\\\ and a byte as \\xff`);
  }));
}
