// What the answers of the node come to. Nothing here touches the page.

const LAG_SLOTS = 128;  // as much as a move lets its target be behind
const REPORTS_S = 3;    // reports of two nodes are of different moments

export const isEnded = (move) => move.stage === 'done' || move.stage === 'rolled_back';
// A placement leader of the previous release does not send `paused`.
export const isPaused = (move) =>
  !isEnded(move) && (move.paused ?? move.error === 'paused by an operator');
export const isSplit = (move) => move.kind === 'split';
// From its switch on a move cannot go back.
const SWITCHED = ['activate', 'publish', 'clean_up', 'done'];
export const isSwitched = (move) => SWITCHED.includes(move.stage);

// A placement leader of the previous release does not send `alive`.
export const answers = (node) =>
  node.state !== 'removed' && (node.alive ?? !['suspect', 'dead'].includes(node.state));

// The server calls a node in maintenance "draining" too, although it keeps its replicas.
export const isLeaving = (node) =>
  node.draining ??
  (node.state === 'drained' || (node.state === 'draining' && !node.maintained_until));

export const KINDS = ['none', 'leader', 'voter', 'learner', 'incoming', 'outgoing', 'splitting',
                      'lagging', 'silent'];
const CODE = Object.fromEntries(KINDS.map((kind, code) => [kind, code]));

export function lagOf(shard, replica) {
  const tip = Math.max(...shard.replicas.map((one) => one.applied ?? 0));
  const lag = tip - (replica.applied ?? 0);
  return lag > LAG_SLOTS + REPORTS_S * shard.ops_per_s ? lag : 0;
}

function kindOf(shard, replica, move, isLive) {
  if (!isLive) return CODE.silent;
  if (move && !isSwitched(move) && move.to === replica.node && replica.role === 'learner') {
    return CODE.incoming;
  }
  if (move && move.from === replica.node && move.from !== move.to) return CODE.outgoing;
  if (replica.applied === null || lagOf(shard, replica) > 0) return CODE.lagging;
  if (move && isSplit(move)) return CODE.splitting;
  if (shard.leader === replica.node) return CODE.leader;
  return replica.role === 'voter' ? CODE.voter : CODE.learner;
}

// A split can end before the nodes' next reports. Until they arrive, its halves seem to have no
// leader and too few replicas, so the matrix keeps showing the cells from before.
export function awaitsSplitReports({cluster, shards, moves, trouble}) {
  const isRecent = (move) => !isEnded(move) || cluster.time - move.finished < REPORTS_S * 1000;
  const halves = moves.filter((move) => isSplit(move) && isRecent(move) &&
    ['publish', 'done'].includes(move.stage)).flatMap((move) => [move.shard, move.child]);
  return !trouble && shards.some(({id, leader, replicas}) => halves.includes(id) &&
    (leader === null || replicas.some((replica) => replica.applied === null)));
}

// The move under way of each shard.
export const movesByShard = (moves) =>
  new Map(moves.filter((move) => !isEnded(move)).map((move) => [move.shard, move]));

// {nodes, shards, cells}: the kind of shard s on the n-th node is cells[s * nodes.length + n].
export function matrixOf({shards, nodes, moves}) {
  const shown = nodes.filter((node) => node.state !== 'removed');
  const column = new Map(shown.map((node, i) => [node.id, i]));
  const live = shown.map(answers);
  const moving = movesByShard(moves);
  const cells = new Uint8Array(shards.length * shown.length);
  shards.forEach((shard, s) => {
    const move = moving.get(shard.id);
    const target = move && !isSwitched(move) ? column.get(move.to) : undefined;
    if (target !== undefined) cells[s * shown.length + target] = CODE.incoming;
    for (const replica of shard.replicas) {
      const n = column.get(replica.node);
      if (n !== undefined) {
        cells[s * shown.length + n] = kindOf(shard, replica, move, live[n]);
      }
    }
  });
  return {nodes: shown, shards, cells, moving};
}

// Shards that somebody should look at, the worst first: [{shard, text}].
export function troubled({shards, nodes, cluster}) {
  const live = new Set(nodes.filter(answers).map((node) => node.id));
  const wanted = Math.min(cluster.replicas, 2 * Math.ceil(cluster.nodes_total / 2) - 1);
  const found = [];
  for (const shard of shards) {
    const voters = shard.replicas.filter(({role, applied, node}) =>
      role === 'voter' && applied !== null && live.has(node)).length;
    if (shard.available === false) {
      found.push({shard, rank: 0, text: 'no quorum'});
    } else if (shard.leader === null) {
      found.push({shard, rank: 1, text: 'no leader'});
    } else if (voters < wanted) {
      found.push({shard, rank: 2, text: `${voters} of ${wanted} voters`});
    }
  }
  return found.sort((a, b) => a.rank - b.rank || a.shard.id - b.shard.id);
}

// Copies and bytes of each disk as shares of what would be fair: the mean, weighted by capacity,
// of disks that are to hold something.
export function disksOf({shards, nodes}) {
  const disks = nodes.filter((node) => node.state !== 'removed').flatMap((node) =>
    node.disks.filter((disk) => disk.state !== 'removed').map((disk) => ({
      ...disk, node, copies: 0, bytes: 0, key: `${node.id}:${disk.id}`,
      counted: disk.state === 'ok' && node.state !== 'dead' && !isLeaving(node),
    })));
  const byKey = new Map(disks.map((disk) => [disk.key, disk]));
  for (const shard of shards) {
    for (const replica of shard.replicas) {
      const disk = byKey.get(`${replica.node}:${replica.disk}`);
      if (!disk) continue;
      ++disk.copies;
      disk.bytes += shard.bytes;
    }
  }
  const open = disks.filter((disk) => disk.counted);
  const sum = (values) => values.reduce((total, value) => total + value, 0);
  const capacity = sum(open.map((disk) => disk.capacity_bytes));
  for (const what of ['copies', 'bytes']) {
    const total = sum(open.map((disk) => disk[what]));
    for (const disk of disks) {
      const fair = capacity ? total * disk.capacity_bytes / capacity : total / open.length;
      disk[`${what}Share`] = fair > 0 && Number.isFinite(fair) ? disk[what] / fair : null;
    }
  }
  return disks;
}
