// The console's HTML page, with its styles and script inlined. The page contains no cluster data, and its
// content security policy only allows requests to its own endpoint.

import { createHash } from 'node:crypto';
import type { AdminResponse } from '../response.ts';
import { loadScript } from './script.ts';
import { style } from './style.ts';

const toCspHash = (text: string): string => `'sha256-${createHash('sha256').update(text).digest('base64')}'`;

/** Returns the response that serves the console. */
export async function loadConsolePage(): Promise<AdminResponse & { readonly policy: string }> {
  const script = await loadScript();
  return { status: 200, type: 'text/html', body: renderHtml(script), policy: securityPolicyFor(script) };
}

const securityPolicyFor = (script: string): string =>
  [
    "default-src 'none'",
    `script-src ${toCspHash(script)}`,
    `style-src ${toCspHash(style)}`,
    "connect-src 'self'",
    'img-src data:',
    "base-uri 'none'",
    "form-action 'none'",
    "frame-ancestors 'none'",
    // Trusted Types prevent cluster data from being parsed as HTML, even if the script has a bug.
    "require-trusted-types-for 'script'",
    "trusted-types 'none'",
  ].join('; ');

const renderHtml = (script: string): string => `<!doctype html>
<html lang="en">
<head>
<meta charset="utf-8">
<meta name="viewport" content="width=device-width">
<title>Console</title>
<link rel="icon" href="data:,">
<style>${style}</style>
</head>
<body>
<a class="skip" href="#verdict">Skip to problems</a>
<header><h1 id="cluster">Console</h1><p id="status">Connecting…</p><nav id="views" aria-label="Views"></nav><button id="sign-out" class="quiet" hidden>Sign out</button></header>
<noscript>This page needs JavaScript. Without it, use /health/ready and /metrics to check the node.</noscript>
<div id="alarm" hidden><p id="outage"></p><div id="other-consoles"></div></div>
<form id="token" hidden>
<label for="token-input">Enter the admin token for this node:</label>
<input id="token-input" type="password" autocomplete="off" required aria-describedby="token-refused">
<p id="token-refused" role="alert"></p>
<div class="inline"><button>Sign in</button><button id="token-back" type="button">Back</button></div>
</form>
<p id="news" class="visually-hidden" role="status"></p>
<div id="jobs"></div>
<main id="now">
<section aria-labelledby="verdict"><h2 id="verdict" tabindex="-1"></h2><ul id="findings"></ul></section>
<div id="trends"></div>
<p id="empty-panels" class="muted"></p>
<div id="panels"><div></div><div></div></div>
</main>
<main id="view" tabindex="-1" hidden></main>
<script type="module">${script}</script>
</body>
</html>
`;
