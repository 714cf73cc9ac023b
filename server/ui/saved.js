// State that survives a reload, kept for each cluster. Browsers may deny or limit the storage;
// the page then works without it.

const keyOf = (cluster, name) => `decree-${cluster.cluster_id}-${name}`;

export function load(cluster, name) {
  try {
    return JSON.parse(localStorage.getItem(keyOf(cluster, name))) ?? [];
  } catch {
    return [];
  }
}

export function save(cluster, name, items) {
  try {
    localStorage.setItem(keyOf(cluster, name), JSON.stringify(items));
  } catch {
    // Only the state after a reload is affected.
  }
}
