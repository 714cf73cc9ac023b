// Elements that change in place, so that focus, selection and scrolling stay where they are.

export const find = (selector) => document.querySelector(selector);

// make('button', {class: 'main', onclick: run}, 'Run'); false and null leave an attribute out.
export function make(tag, attributes = {}, ...children) {
  const element = document.createElement(tag);
  for (const [name, value] of Object.entries(attributes)) {
    if (typeof value === 'function') element.addEventListener(name.slice(2), value);
    else mark(element, name, value);
  }
  element.append(...children);
  return element;
}

export function mark(element, name, value) {
  if (value === null || value === undefined || value === false) {
    element.removeAttribute(name);
  } else if (element.getAttribute(name) !== String(value)) {
    element.setAttribute(name, value);
  }
}

export function say(element, text) {
  if (element.textContent !== text) element.textContent = text;
}

// A browser drops the focus of an element that goes away, and Tab then starts from the top.
function passFocusOut(element) {
  if (!element.contains(document.activeElement)) return;
  element.parentElement.closest('[tabindex]')?.focus({preventScroll: true});
}

export function show(element, visible) {
  if (!visible) passFocusOut(element);
  if (element.hidden === visible) element.hidden = !visible;
}

// Runs `work` while the button takes no click. Unlike `disabled`, this lets it keep the focus.
export async function whileBusy(button, work) {
  const ignore = (event) => {
    event.preventDefault();
    event.stopImmediatePropagation();
  };
  button.addEventListener('click', ignore, {capture: true});
  mark(button, 'aria-disabled', true);
  try {
    return await work();
  } finally {
    button.removeEventListener('click', ignore, {capture: true});
    mark(button, 'aria-disabled', null);
  }
}

const rowsOf = new WeakMap();  // parent -> Map of key -> row

// One row an item, in their order: `create(item)` gives {element, ...}, `update(row, item)` fills.
export function list(parent, items, keyOf, create, update) {
  const former = rowsOf.get(parent) ?? new Map();
  const keys = items.map(keyOf);
  const rows = new Map();
  items.forEach((item, i) => rows.set(keys[i], former.get(keys[i]) ?? create(item)));
  for (const [key, row] of former) {
    if (rows.has(key)) continue;
    passFocusOut(row.element);
    row.element.remove();
  }
  const focused = document.activeElement;
  let place = parent.firstElementChild;
  items.forEach((item, i) => {
    const row = rows.get(keys[i]);
    update(row, item);
    if (row.element === place) place = place.nextElementSibling;
    else parent.insertBefore(row.element, place);
  });
  // Moving a row takes its focus away.
  if (focused !== document.activeElement) focused?.focus({preventScroll: true});
  rowsOf.set(parent, rows);
}
