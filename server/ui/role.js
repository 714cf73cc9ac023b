// What the user's token may do. The style sheet hides each element whose `data-needs` names a
// higher role. The server enforces the role, so everything is offered until it has refused.
import {change, readOnce} from './api.js';
import {find, mark, say} from './dom.js';

const ROLES = ['read', 'write', 'admin'];
let role = 'admin';

export const hasRole = (needed) => ROLES.indexOf(role) >= ROLES.indexOf(needed);

const isForbidden = (request) => request.then(() => false, (error) => error.status === 403);

// No route names the caller's role, so this tries two requests that change nothing.
async function probe() {
  if (!await isForbidden(readOnce('v1/admin/tokens'))) return 'admin';
  return await isForbidden(change('POST', 'v1/sessions')) ? 'read' : 'write';
}

export async function learnRole() {
  role = await probe();
  mark(document.body, 'data-role', role);
  say(find('#role'), role === 'admin' ? '' : `role ${role}`);
  find('#settings-fields').disabled = !hasRole('admin');
}
