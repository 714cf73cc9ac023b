// The banners above the overview: every alarm and warning of the server, the most urgent first.
import {find, list, make, mark, say} from './dom.js';
import {capitalized, displayText, duration, sentence, shardName} from './format.js';

// The reasons of these alarms, and of those about a move, do not name their shard. The previous
// release sends the former without a kind.
const WITHOUT_SHARD = ['replicas_differ', 'copy_repeated', undefined];

export function alarmText(alarm) {
  const reason = displayText(alarm, 'reason');
  if (!alarm.move && !WITHOUT_SHARD.includes(alarm.kind)) return sentence(reason);
  const move = alarm.move ? `, move ${alarm.move}` : '';
  return `${capitalized(shardName(alarm.shard))}${move}: ${reason}.`;
}

// A reason is what was lost, a semicolon, and the state of the repair in the CLI's terms.
export function repairText({reason, starts_in_s: seconds}) {
  if (seconds === null) return sentence(reason);
  const loss = capitalized(reason.slice(0, reason.lastIndexOf(';')));
  return seconds > 0 ? `${loss}. Repair starts in ${duration(seconds)} unless it returns.` :
    `${loss}. Repair is due; Plan shows the remaining moves.`;
}

function restoreText({nodes_awaiting_restore: nodes, restore}) {
  if (nodes.length === 0) return null;
  if (restore?.state === 'restoring' && !restore.automatic) {
    return 'A restore is unfinished, so no node serves data.';
  }
  return `Waiting for --restore-if-new, and serving no data: node ${nodes.join(', node ')}.`;
}

const bannersOf = (cluster) => [
  ...cluster.alarms.map((alarm) =>
    ({text: alarmText(alarm), isOutage: alarm.kind === 'shards_unavailable'})),
  ...[
    restoreText(cluster),
    ...cluster.repairs_pending.map(repairText),
    ...(cluster.warnings ?? []).map(sentence),
    cluster.repair === 'off' && 'Automatic repair is off: lost replicas are not replaced.',
  ].filter(Boolean).map((text) => ({text})),
];

export function showWarnings({cluster, trouble}) {
  list(find('#warnings'), trouble ? [] : bannersOf(cluster), (_, i) => i,
       () => ({element: make('li', {class: 'warning'})}), ({element}, {text, isOutage}) => {
         say(element, text);
         mark(element, 'data-state', isOutage && 'bad');
       });
}
