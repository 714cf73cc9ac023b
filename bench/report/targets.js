// The verdicts at the top of a report, and the table of its targets.

/* global make, section, short, table */
/* exported targetTable, targetVerdict, verdict */

// `good` is undefined for a figure that is neither good nor bad.
function verdict(name, value, about, good) {
  const state = good === undefined ? undefined : good ? 'good' : 'bad';
  return make('div', {'data-state': state}, make('dt', {}, name),
              make('dd', {}, make('b', {}, value), make('small', {}, about)));
}

// Reports of releases before 0.5.0 have no `met_text`. Up to 0.7.0, `met` can be true for a target
// that was not judged, so the text decides.
function outcomeOf({met, met_text: text, reached}) {
  if (text) return text;
  if (met === null || reached === null) return 'not judged';
  return met ? 'yes' : 'no';
}

// The total includes the targets that were not judged, so that a part never looks like the whole.
function targetVerdict(targets) {
  const [met, missed] = ['yes', 'no'].map((outcome) =>
    targets.filter((target) => outcomeOf(target) === outcome).length);
  const open = targets.length - met - missed;
  const about = [missed && `${missed} missed`, open && `${open} not judged`].filter(Boolean);
  return verdict('Targets', `${met} of ${targets.length} met`, about.join(', ') || 'listed below',
                 open && !missed ? undefined : !missed);
}

function targetTable(targets) {
  const marks = {yes: ['good', '✓ yes'], no: ['bad', '✗ no']};
  const row = (one) => {
    const [state, text = outcomeOf(one)] = marks[outcomeOf(one)] ?? [];
    return [one.target_text ?? one.target,
            (one.wanted_text ?? one.wanted).replace('>=', '≥').replace('<=', '≤'),
            one.reached_text ?? (one.reached === null ? '–' : short(one.reached)),
            make('span', {'data-state': state}, text)];
  };
  return section('Targets', table(['', 'target', 'measured', 'met'], targets.map(row)));
}
