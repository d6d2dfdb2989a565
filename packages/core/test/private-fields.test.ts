import { expect, test } from 'vitest';
import { declaresPrivateField } from '../src/values/private-fields.ts';

test.each([
  'class A { #a; }',
  'class A{b=1;#a=2}',
  'class A {\n  #a\n  static read(m) { return m.#a; }\n}',
  'class A { m() { return `}${`{${1}`}`; } #a = (1 + 2) * 3; }',
  "class A { m(s) { return /['{]/.test(s) / 2; } // don't {\n #a; }",
  'class A { constructor() { _A_a.set(this, void 0); } }',
  'class A { constructor() { __privateAdd(this, _a, 1); } }',
  'class A { constructor() { _classPrivateFieldInitSpec(this, _a, 1); } }',
  'class A { constructor() { _class_private_field_init(this, _a, {}); } }',
])('declaresPrivateField finds the private field in %s', (source) => {
  expect(declaresPrivateField(source)).toBe(true);
});

test.each([
  'class A { get #tax() { return 1; } m() { return this.#tax; } }',
  'class A { static #next = 1; static create() { return this.#next++; } }',
  'class A { #compare(a, b) {} async *#all() {} m() { [].sort(this.#compare); } }',
  'class A { #onClick = (event) => {}; }',
  'class A { color = "#fff"; tag = /#a;/; text = `#a;`; /* #a; */ }',
  'class A { m() { return class { #a; }; } }',
  'class A { constructor() { __privateAdd(this, _A_instances); Reflect.set(this, "a", 1); } }',
])('declaresPrivateField finds no private data in %s', (source) => {
  expect(declaresPrivateField(source)).toBe(false);
});
