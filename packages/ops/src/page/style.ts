// How the inspector page looks. Colours are never the only sign, and each text has a contrast of 4.5:1 or more.

export const style = `
:root {
  color-scheme: light dark;
  --page: #f4f5f7; --card: #fff; --line: #d5d9de; --text: #1b1f24; --muted: #555d66; --link: #0b57a4;
  --broken: #a3160e; --broken-card: #fdecea; --warning: #6f4600; --warning-card: #fff3d1; --fine: #14612b;
}
@media (prefers-color-scheme: dark) {
  :root {
    --page: #121417; --card: #1c2025; --line: #363c44; --text: #e8eaed; --muted: #a7afb8; --link: #a3c7ff;
    --broken: #ffb3aa; --broken-card: #41140f; --warning: #ffd27a; --warning-card: #33270b; --fine: #8fdba3;
  }
}
* { box-sizing: border-box; }
body { margin: 0 auto; max-width: 100rem; padding: 0 1rem 3rem; background: var(--page); color: var(--text); font: 1rem/1.45 system-ui, sans-serif; }
[hidden] { display: none !important; }
a { color: var(--link); }
:focus-visible { outline: 3px solid var(--link); outline-offset: 2px; }
.skip { position: absolute; left: -100rem; padding: .5rem 1rem; background: var(--card); }
.skip:focus { left: 1rem; top: .5rem; }
.heard { position: absolute; width: 1px; height: 1px; overflow: hidden; clip-path: inset(50%); }
header { display: flex; flex-wrap: wrap; gap: 0 .75rem; align-items: baseline; padding: .75rem 0 .25rem; color: var(--muted); }
h1 { margin: 0; font-size: 1.1rem; color: var(--text); overflow-wrap: anywhere; }
h2 { margin: 0; font-size: 1.05rem; }
header p, section p { margin: 0; }
#alarm { margin: .5rem 0; padding: .75rem 1rem; border: 3px dashed var(--broken); background: var(--broken-card); color: var(--broken); font-weight: 600; font-size: 1.15rem; }
.old main { filter: grayscale(1); }
.old #panels section, .old #findings li { border-style: dashed; border-color: var(--muted) !important; }
#verdict { font-size: 1.1rem; padding: .25rem 0; }
#verdict.fine { font-size: 1.6rem; color: var(--fine); }
#verdict.fine::before { content: '✓ '; }
#findings { list-style: none; margin: 0 0 1.25rem; padding: 0; display: grid; gap: .5rem; }
#findings li { display: grid; grid-template-columns: 1.75rem 1fr auto; gap: 0 .25rem; align-items: baseline; padding: .6rem .9rem; border-left: 6px solid var(--muted); background: var(--card); }
#findings strong { font-size: 1.25rem; line-height: 1.3; font-weight: 600; overflow-wrap: anywhere; }
#findings .advice { grid-column: 2; overflow-wrap: anywhere; }
#findings a { grid-column: 3; grid-row: 1; }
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
button, input { font: inherit; min-height: 2.5rem; padding: .25rem .9rem; border: 1px solid var(--muted); border-radius: .35rem; background: var(--card); color: var(--text); }
#panels button { margin-top: .4rem; }
form { display: grid; gap: .5rem; justify-items: start; max-width: 30rem; padding: 1rem 0; }
#token-input { width: 100%; }
#token-refused { color: var(--broken); }
@media (max-width: 40rem) {
  body { padding-inline: .6rem; }
  #findings li { grid-template-columns: 1.5rem 1fr; padding: .5rem .6rem; }
  #findings .broken strong { font-size: 1.3rem; }
  #findings strong { font-size: 1.1rem; }
  #findings a { grid-column: 2; grid-row: auto; }
  table { font-size: .85rem; }
  th, td { padding-inline: .25rem; }
  tbody th { min-width: 5rem; }
  thead th { font-size: .75rem; }
  #panels section { padding-inline: .6rem; }
}
`;
