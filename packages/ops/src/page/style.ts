// The console's style sheet. Colour is never the only indicator, and all text has a contrast ratio of at
// least 4.5:1.

export const style = `
:root {
  color-scheme: light dark;
  --page: #f4f5f7; --card: #fff; --line: #d5d9de; --text: #1b1f24; --muted: #555d66; --link: #0b57a4;
  --broken: #a3160e; --broken-card: #fdecea; --warning: #6f4600; --warning-card: #fff3d1; --fine: #14612b; --code: #f6f8fa;
}
@media (prefers-color-scheme: dark) {
  :root {
    --page: #121417; --card: #1c2025; --line: #363c44; --text: #e8eaed; --muted: #a7afb8; --link: #a3c7ff;
    --broken: #ffb3aa; --broken-card: #41140f; --warning: #ffd27a; --warning-card: #33270b; --fine: #8fdba3; --code: #15181c;
  }
}
* { box-sizing: border-box; }
body { margin: 0 auto; max-width: 100rem; padding: 0 1rem 3rem; background: var(--page); color: var(--text); font: 1rem/1.45 system-ui, sans-serif; }
[hidden] { display: none !important; }
a { color: var(--link); }
:focus-visible { outline: 3px solid var(--link); outline-offset: 2px; }
.skip { position: absolute; left: -100rem; padding: .5rem 1rem; background: var(--card); }
.skip:focus { left: 1rem; top: .5rem; }
.visually-hidden { position: absolute; width: 1px; height: 1px; overflow: hidden; clip-path: inset(50%); }
header { display: flex; flex-wrap: wrap; gap: 0 .75rem; align-items: baseline; padding: .75rem 0 .25rem; color: var(--muted); }
h1 { margin: 0; font-size: 1.1rem; color: var(--text); overflow-wrap: anywhere; }
h2 { margin: 0; font-size: 1.05rem; }
header p, section p { margin: 0; }
#alarm { margin: .5rem 0; padding: .75rem 1rem; border: 3px dashed var(--broken); background: var(--broken-card); color: var(--broken); font-weight: 600; font-size: 1.15rem; }
#alarm p, #alarm ul { margin: 0; overflow-wrap: anywhere; }
#alarm a { color: inherit; }
#other-consoles { font-size: 1rem; font-weight: 400; }
body:has(#token:not([hidden])) :is(main, nav, #jobs, #status, #news, #sign-out) { display: none; }
#jobs { overflow-wrap: anywhere; }
#jobs .card { margin: .5rem 0; border: 2px solid var(--link); }
#jobs p { margin: 0; }
#jobs ul, .confirm ul { margin: 0; padding: 0; max-height: 16rem; overflow-y: auto; list-style: none; }
section[aria-busy='true'] > .body { opacity: .55; }
.old main { filter: grayscale(1); }
.old #panels section, .old #findings li { border-style: dashed; border-color: var(--muted) !important; }
#verdict { font-size: 1.1rem; padding: .25rem 0; }
#verdict.fine { font-size: 1.6rem; color: var(--fine); }
#verdict.fine::before { content: '✓ '; }
#findings { list-style: none; margin: 0 0 1.25rem; padding: 0; display: grid; gap: .5rem; }
#findings li { display: grid; grid-template-columns: 1.75rem 1fr auto; gap: 0 .25rem; align-items: baseline; padding: .6rem .9rem; border-left: 6px solid var(--muted); background: var(--card); }
#findings strong { font-size: 1.25rem; line-height: 1.3; font-weight: 600; overflow-wrap: anywhere; }
#findings .advice { grid-column: 2; overflow-wrap: anywhere; }
#findings strong a { color: inherit; }
#findings li > a { grid-column: 3; grid-row: 1; }
#findings .broken { border-color: var(--broken); background: var(--broken-card); }
#findings .broken strong, .broken .sign { color: var(--broken); }
#findings .broken strong { font-size: 1.5rem; }
#findings .warning { border-color: var(--warning); background: var(--warning-card); }
.warning .sign, #findings .warning strong { color: var(--warning); }
#findings .note { padding-block: .25rem; }
#findings .note strong { font-size: 1rem; font-weight: 400; }
#panels { display: grid; grid-template-columns: repeat(auto-fit, minmax(min(100%, 34rem), 1fr)); gap: .75rem; align-items: start; }
#panels > div { display: grid; gap: .75rem; min-width: 0; }
section { min-width: 0; }
#panels section { padding: .6rem .9rem; background: var(--card); border: 1px solid var(--line); border-radius: .35rem; scroll-margin-top: 1rem; }
#panels section > p { color: var(--muted); }
h2 .sign, th .sign { margin-right: .35rem; }
.table { overflow-x: auto; }
table { width: 100%; border-collapse: collapse; font-size: .92rem; font-variant-numeric: tabular-nums; }
th, td { padding: .25rem .4rem; text-align: left; vertical-align: top; border-top: 1px solid var(--line); overflow-wrap: break-word; }
th:first-child, td:first-child { padding-left: 0; }
thead th { border: 0; color: var(--muted); font-weight: 400; font-size: .85rem; overflow-wrap: normal; }
tbody th { font-weight: 500; min-width: 7rem; overflow-wrap: anywhere; }
tr.broken td, tr.broken th { background: var(--broken-card); }
tr.warning td, tr.warning th { background: var(--warning-card); }
#parts td:last-child { overflow-wrap: anywhere; }
.number { text-align: right; white-space: nowrap; }
.number + :not(.number) { padding-left: 1.5rem; }
button, input, select, textarea { font: inherit; min-height: 2.5rem; padding: .25rem .9rem; border: 1px solid var(--muted); border-radius: .35rem; background: var(--card); color: var(--text); }
#panels button { margin-top: .4rem; }
#token { display: grid; gap: .5rem; justify-items: start; max-width: 30rem; padding: 1rem 0; }
#token-input { width: 100%; }
#token-refused { color: var(--broken); }
header nav { margin-left: auto; }
nav { display: flex; flex-wrap: wrap; gap: .25rem; }
nav a { padding: .45rem .8rem; border-radius: .35rem; text-decoration: none; overflow-wrap: anywhere; }
nav a:hover { text-decoration: underline; }
nav a[aria-current='page'], nav a[aria-current='true'] { background: var(--link); color: var(--card); font-weight: 600; }
.kinds a { border: 1px solid var(--line); background: var(--card); }
.kinds summary { padding: .45rem .8rem; color: var(--muted); }
.kinds details[open] { flex-basis: 100%; }
.muted { color: var(--muted); }
#empty-panels { margin: 0 0 .75rem; }
#trends { display: grid; grid-template-columns: repeat(auto-fit, minmax(min(100%, 17rem), 1fr)); gap: .25rem 1.5rem; margin-bottom: .75rem; }
#trends p { margin: 0; font-size: .9rem; }
#trends svg { display: block; width: 100%; height: 2rem; border-bottom: 1px solid var(--line); }
#trends polyline { fill: none; stroke: var(--link); stroke-width: 2; stroke-linejoin: round; vector-effect: non-scaling-stroke; }
#view { padding-top: .5rem; overflow-wrap: anywhere; }
#view, .fetched { outline: none; }
#view h2 { font-size: 1.35rem; }
#view p { margin: .2rem 0; }
#view p:empty { display: none; }
#view ul, #view ol { margin: .2rem 0; padding-left: 1.6rem; }
#view ul { list-style: none; padding: 0; }
#view td, #view th { padding-right: .6rem; overflow-wrap: anywhere; }
#view td .plain { color: inherit; }
#view td a { display: inline-block; min-width: 2rem; }
.selectable { display: inline-flex; gap: .6rem; align-items: start; }
.selectable input { flex: none; width: 1.5rem; height: 1.5rem; min-height: 0; margin: 0; }
h3 { margin: 0 0 .3rem; font-size: 1.05rem; }
h4 { margin: .7rem 0 .2rem; font-size: .9rem; color: var(--muted); }
.stack, .fields { display: grid; gap: .75rem; align-content: start; grid-template-columns: minmax(0, 1fr); }
.columns { display: grid; grid-template-columns: minmax(0, 3fr) minmax(0, 2fr); gap: .75rem; }
.row { display: flex; gap: .75rem; justify-content: space-between; align-items: center; }
.wraps { flex-wrap: wrap; }
.wraps > :first-child { flex: 1 1 18rem; }
.row > button { flex: none; }
.row > * { min-width: 0; }
.row > :has(> button) { min-width: 5.5rem; }
.contents { display: contents; }
.card { padding: .7rem .9rem; background: var(--card); border: 1px solid var(--line); border-radius: .35rem; }
.body > .card + .card { margin-top: .75rem; }
.step { padding: .45rem 0; }
.step + .step, .step + .fetched > .step { border-top: 1px solid var(--line); }
.timeline { margin-top: .5rem; }
.timeline .sign { display: inline-block; width: 1.4rem; }
.bar { position: relative; height: .4rem; margin: .2rem .4rem .2rem 0; }
.bar span { position: absolute; height: 100%; min-width: .4rem; border-radius: .2rem; background: currentColor; }
.is-done .sign, .is-done .bar { color: var(--fine); }
:is(.is-failed, .is-stuck) .sign, :is(.is-failed, .is-stuck) .bar { color: var(--broken); }
.is-waiting .sign, .is-waiting .bar, .is-running .sign, .is-running .bar { color: var(--link); }
.trouble { color: var(--broken); }
.trouble button { margin-left: .75rem; }
p.fine { color: var(--fine); }
.caveat, .confirm { padding: .4rem .7rem; border-left: 4px solid var(--warning); background: var(--warning-card); }
.confirm { padding: .7rem .9rem; }
.confirm label span { color: var(--text); }
pre, code, textarea { font: .875rem/1.5 ui-monospace, Menlo, Consolas, monospace; }
code { white-space: pre-wrap; }
pre { margin: .2rem 0; padding: .5rem .7rem; max-height: 32rem; overflow: auto; white-space: pre-wrap; background: var(--code); border-radius: .35rem; }
pre .text, code .text { color: var(--fine); }
pre .plain, code .plain { color: var(--link); }
#view .changes { padding-left: .7rem; border-left: 2px solid var(--line); }
.path { font-weight: 600; }
ins, del { text-decoration: none; }
summary { cursor: pointer; color: var(--link); }
label { display: grid; gap: .1rem; min-width: 0; }
label span, legend { font-size: .875rem; color: var(--muted); }
label input, label select, label textarea { width: 100%; min-width: 0; padding-inline: .5rem; }
fieldset { margin: 0; min-width: 0; border: 1px solid var(--line); border-radius: .35rem; }
.fields { gap: .5rem; }
.fields:empty { display: none; }
.fields > button { justify-self: start; }
.inline { display: flex; flex-wrap: wrap; gap: .5rem; align-items: end; margin-bottom: .3rem; }
.inline label { flex: 1 1 8rem; max-width: 24rem; }
.inline label:has(select) { flex: 0 1 auto; }
.inline label:has([type='datetime-local']) { flex-basis: 15rem; }
button { cursor: pointer; }
button[aria-busy='true'] { cursor: progress; }
.primary { border-color: var(--link); background: var(--link); color: var(--card); font-weight: 600; }
.quiet { min-height: 1.75rem; padding: 0; border: 0; background: none; color: var(--link); font-size: .875rem; text-decoration: underline; }
.fold { min-height: 1.5rem; margin-inline: .25rem; padding: 0 .4rem; border-color: var(--line); color: var(--link); user-select: none; }
.fold::before { content: '▾ '; }
.fold[aria-expanded='false']::before { content: '▸ '; }
.fold[aria-expanded='false'] + span { display: none; }
.outcome:not(:empty), #view .next { margin-top: .6rem; }
@media (min-width: 60rem) {
  #panels td:not(.number) { min-width: 7rem; overflow-wrap: anywhere; }
}
@media (max-width: 60rem) {
  .columns { display: flex; flex-direction: column; }
  .columns > .stack { display: contents; }
  .columns [aria-label='History'] { order: 1; }
}
@media (max-width: 40rem) {
  header nav { order: 1; flex-basis: 100%; margin: .25rem 0 0; }
  header nav a { padding-inline: .5rem; }
  .card { padding-inline: .6rem; }
  .number + :not(.number) { padding-left: .9rem; }
  body { padding-inline: .6rem; }
  #findings li { grid-template-columns: 1.5rem 1fr; padding: .5rem .6rem; }
  #findings .broken strong { font-size: 1.2rem; }
  #findings strong { font-size: 1.1rem; }
  #findings li > a { grid-column: 2; grid-row: auto; }
  #view thead, #view td:empty { display: none; }
  #view tr { display: block; padding: .4rem 0; border-top: 1px solid var(--line); }
  #view td { display: block; min-width: 0 !important; padding: .1rem 0; border: 0; }
  #view td + td::before { content: attr(data-column) ': '; color: var(--muted); }
  table { font-size: .85rem; }
  th, td { padding-inline: .25rem; }
  tbody th { min-width: 5rem; }
  thead th { font-size: .75rem; }
  #panels section { padding-inline: .6rem; }
}
`;
