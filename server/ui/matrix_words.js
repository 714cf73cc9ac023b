// What a cell of the matrix has to say.
import {bytes, count, plural, rate} from './format.js';
import {KINDS, isPaused, lagOf} from './model.js';

export const title = (matrix, {shard, node}) =>
  `Shard ${matrix.shards[shard].id} on node ${matrix.nodes[node].id}`;

const STATES = {
  none: () => 'No replica on this node',
  leader: () => 'Leader: serves reads and writes',
  voter: () => 'Voter',
  learner: () => 'Learner: replicates but does not vote',
  incoming: (shard, replica, move) => {
    const share = move.bytes_total ? Math.floor(100 * move.bytes_done / move.bytes_total) : 0;
    const from = move.from === null ? '' : ` from node ${move.from}`;
    return `Incoming${from}: ${stageName(move)}, ${share} %`;
  },
  outgoing: (shard, replica, move) =>
    `Outgoing${move.to === null ? ': surplus replica' : ` to node ${move.to}`}`,
  splitting: (shard, replica, move) => `Splitting off shard ${move.child}: ${stageName(move)}`,
  lagging: (shard, replica) =>
    replica.applied === null ? 'Lagging: no status reported yet' :
      `Lagging: ${count(lagOf(shard, replica))} slots behind`,
  silent: () => 'Unreachable: the node is not responding',
};

// The names of the API and the CLI.
export const stageName = (move) => (isPaused(move) ? 'paused' : move.stage.replaceAll('_', ' '));

export function describe(matrix, cell) {
  const shard = matrix.shards[cell.shard];
  const node = matrix.nodes[cell.node];
  const kind = KINDS[matrix.cells[cell.shard * matrix.nodes.length + cell.node]];
  const replica = shard.replicas.find((one) => one.node === node.id);
  const holders = shard.replicas.map((one) => one.node).join(', ');
  const leader = shard.leader === null ? 'no leader' : `leader on node ${shard.leader}`;
  const move = matrix.moving.get(shard.id);
  const share = shard.depth ? `; 1/${2 ** shard.depth} of all hashes` : '';
  return [
    STATES[kind](shard, replica, move),
    ...(shard.sweeping ? ['Sweeping: still holds and counts keys of the other half'] : []),
    `Replicas on nodes ${holders}; ${leader}; epoch ${shard.epoch}`,
    `${plural(shard.keys, 'key')}, ${bytes(shard.bytes)}, ${rate(shard.ops_per_s)}${share}`,
  ];
}
