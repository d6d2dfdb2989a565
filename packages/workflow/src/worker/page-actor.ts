// The entity of a page, which holds results of a run whose history is too large for one stored value. A page
// is written once, before the run refers to it. The run deletes its pages when it discards its history. In
// case that message is lost or the store expires the run, a page also checks daily whether it is still used.
// It takes two checks to delete a page, because an import writes a page, whose check may be overdue, before its run.

import {
  ask,
  type AskSpec,
  durable,
  type Entity,
  message,
  protocol,
  type Protocol,
  tell,
  type TellSpec,
} from '@actor/core';
import type { Page } from '../history/paged.ts';

interface PageState {
  /** The id of the run that the page belongs to. */
  run: string;
  values: Page;
  /** True if the last check found that the run doesn't refer to the page. */
  wasUnused?: boolean;
}

type PageMessages = {
  readonly write: AskSpec<Readonly<PageState>, void>;
  readonly read: AskSpec<void, Page>;
  readonly delete: TellSpec<void>;
  readonly check: TellSpec<void>;
  /** Sent by a page to itself, with true if its run doesn't refer to it. */
  readonly checked: TellSpec<boolean>;
};

export type PageProtocol = Protocol<PageMessages>;

const usageCheckIntervalMs = 86_400_000;

export const pageProtocol = (workflow: string): PageProtocol =>
  protocol(`workflow-pages-${workflow}`, {
    write: ask<Readonly<PageState>, void>(),
    read: ask<void, Page>(),
    delete: tell(),
    check: tell(),
    checked: tell<boolean>(),
  });

/** @param isUsed - Asks a run whether it refers to a page. The page's handler must not wait for that, because the run's may be reading the page. */
export const pageActor = (
  pages: PageProtocol,
  isUsed: (run: string, page: string) => Promise<boolean>,
): Entity<PageMessages, PageState, void> =>
  durable(pages, {
    state: (): PageState => ({ run: '', values: {} }),
    on: {
      write(ctx, { run, values }) {
        ctx.state = { run, values };
        ctx.remind('check', { afterMs: usageCheckIntervalMs }, message('check'));
      },
      read: (ctx) => ctx.state.values,
      delete: (ctx) => ctx.delete(),
      check(ctx) {
        // The next reminder is stored first, so that a failed check is repeated.
        ctx.remind('check', { afterMs: usageCheckIntervalMs }, message('check'));
        ctx.afterCommit(async () => ctx.self.tell.checked(!(await isUsed(ctx.state.run, ctx.entityId))));
      },
      checked(ctx, isUnused) {
        // The run may have deleted the page during the check.
        if (ctx.state.run === '') return;
        if (isUnused && ctx.state.wasUnused === true) return ctx.delete();
        if (isUnused === (ctx.state.wasUnused ?? false)) return;
        ctx.state.wasUnused = isUnused;
      },
    },
  });
