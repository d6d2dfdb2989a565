// The content of a visitor's first document.

export const welcome = `
<h1>Write together, and lose nothing</h1>
<p>Each document is an entity on one of three nodes. An edit is <strong>stored before anyone else sees it</strong>,
so whatever has reached another screen survives a crash.</p>
<h2>Things to try</h2>
<ol>
  <li data-list="unchecked">Let anyone with the link edit, open it as someone else, and type in both tabs.</li>
  <li data-list="unchecked">Kill the node that has this document, and keep typing.</li>
  <li data-list="unchecked">Paste an image, save a version, and restore it later.</li>
  <li data-list="unchecked">Let the other user only view, and then remove their access.</li>
</ol>`;
