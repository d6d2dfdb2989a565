// Accessibility checks that the browser tests share.

import type { Page } from 'playwright-core';
import { expect } from 'vitest';

/**
 * Checks that the page has no horizontal overflow and enough contrast, on a light desktop screen and on a
 * dark phone screen. Only a table of the Overview may have to be scrolled, and only on the phone.
 */
export async function expectReadable(page: Page): Promise<void> {
  for (const [colorScheme, width] of [
    ['light', 1_366],
    ['dark', 390],
  ] as const) {
    await page.emulateMedia({ colorScheme });
    await page.setViewportSize({ width, height: 844 });
    const overflow = await page.locator('html').evaluate((root) => root.scrollWidth - root.clientWidth);
    expect(overflow, `${width} pixels`).toBe(0);
    expect(await findClippedTables(page, colorScheme === 'light' ? '' : '#view'), page.url()).toEqual([]);
    expect(await findLowContrastTexts(page), colorScheme).toEqual([]);
  }
}

/** Checks that the page is readable, and saves pictures of it if SCREENSHOTS names a folder. */
export async function expectPicture(page: Page, name: string): Promise<void> {
  const folder = process.env['SCREENSHOTS'];
  if (folder) await page.screenshot({ path: `${folder}/${name}.png`, fullPage: true });
  await expectReadable(page);
  if (folder) await page.screenshot({ path: `${folder}/${name}-phone.png`, fullPage: true });
  await page.emulateMedia({ colorScheme: 'light' });
  await page.setViewportSize({ width: 1_366, height: 844 });
}

/** Returns the headers of the tables that have a column out of sight. */
const findClippedTables = (page: Page, within: string): Promise<readonly string[]> =>
  page
    .locator(`${within} .table`)
    .evaluateAll((boxes) =>
      boxes
        .filter((box) => box.scrollWidth > box.clientWidth)
        .map((box) => String(box.querySelector('thead').innerText)),
    );

/** Returns the texts whose WCAG 2 contrast ratio is below 4.5:1. */
function findLowContrastTexts(page: Page): Promise<readonly string[]> {
  return page.locator('body').evaluate((body) => {
    const { defaultView: window } = body.ownerDocument;
    const parseColour = (colour: string): readonly number[] => (colour.match(/[\d.]+/g) ?? []).map(Number);
    const luminance = (colour: readonly number[]): number => {
      const [r = 0, g = 0, b = 0] = colour.map((part) =>
        part <= 10.31475 ? part / 3294.6 : ((part / 255 + 0.055) / 1.055) ** 2.4,
      );
      return 0.2126 * r + 0.7152 * g + 0.0722 * b;
    };
    return [...body.querySelectorAll('*')].flatMap((element) => {
      const ownTexts = [...element.childNodes]
        .filter((one) => one.nodeType === 3)
        .map((one) => one.data.trim());
      if (ownTexts.join('') === '' || !element.checkVisibility()) return [];
      let backdrop = element;
      while (parseColour(window.getComputedStyle(backdrop).backgroundColor)[3] === 0)
        backdrop = backdrop.parentElement;
      const sorted = [
        luminance(parseColour(window.getComputedStyle(element).color)),
        luminance(parseColour(window.getComputedStyle(backdrop).backgroundColor)),
      ].sort((a, b) => b - a);
      const contrast = ((sorted[0] ?? 0) + 0.05) / ((sorted[1] ?? 0) + 0.05);
      return contrast < 4.5 ? [`${ownTexts.join('')}: ${contrast.toFixed(1)}`] : [];
    });
  });
}
