// Generates the API reference under `/api` from the doc comments, with TypeDoc.
import { join } from 'node:path';
import {
  Application,
  Converter,
  type DeclarationReflection,
  KindRouter,
  type ProjectReflection,
  ReflectionKind,
  TSConfigReader,
} from 'typedoc';
import { packages, root } from '../../workspace.ts';
import { siteFolder } from './folders.ts';
import type { ApiLookup } from './pages.ts';

export interface ApiReference {
  readonly find: ApiLookup;
  /** Writes the pages. Returns false if TypeDoc has logged a warning, such as for an unresolved `@link`. */
  write(): Promise<boolean>;
}

/** The entry points that only the `@actor` packages and their tests import. */
const internalEntryPoint = /\/(internal|wire)$|^@actor\/(gossip|raft)\/core$/;
const pluginEntryPoint = '@actor/core/plugin';

// TypeDoc documents a name at the first entry point that exports it, and lists it as a reference at the others.
// The plugin entry point is first, because `@actor/core` has deprecated exports of its names.
const precedence = ['@actor/core', pluginEntryPoint];
const entryPoints = packages
  .flatMap(({ path, manifest }) =>
    Object.entries(manifest.exports ?? {}).flatMap(([key, target]) =>
      typeof target === 'string'
        ? []
        : { name: manifest.name + key.slice(1), file: join(root, path, target['@actor/source'] ?? '') },
    ),
  )
  .filter(({ name }) => !internalEntryPoint.test(name))
  .toSorted((a, b) => precedence.indexOf(b.name) - precedence.indexOf(a.name));

/** Returns the entry points, and the names that are documented in them. */
const declarationsOf = (project: ProjectReflection): readonly DeclarationReflection[] =>
  (project.children ?? [])
    .flatMap((module) => [module, ...(module.children ?? [])])
    .filter((one) => !one.isReference());

/** Names each module as it is imported, and removes the deprecated exports of plugin names. */
function tidyModules(project: ProjectReflection): void {
  for (const module of project.children ?? []) {
    const file = join(root, module.sources?.[0]?.fileName ?? '');
    module.name = entryPoints.find((one) => one.file === file)?.name ?? module.name;
  }
  for (const one of project.getReflectionsByKind(ReflectionKind.Reference))
    if (one.isReference() && one.tryGetTargetReflectionDeep()?.parent?.name === pluginEntryPoint)
      project.removeReflection(one);
}

/**
 * Resolves the links to public names that their file doesn't import, which TypeDoc can't. A comment can then link
 * to `ActorError` without an unused import.
 */
function linkPublicNames(project: ProjectReflection): void {
  const declarations = declarationsOf(project);
  const parts = Object.values(project.reflections).flatMap(({ comment }) =>
    comment === undefined ? [] : [...comment.summary, ...comment.blockTags.flatMap(({ content }) => content)],
  );
  for (const part of parts) {
    if (part.kind !== 'inline-tag' || part.target !== undefined) continue;
    const [name, ...members] = part.text.split('.');
    const found = declarations.find((one) => one.name === name);
    const target = members.length === 0 ? found : found?.getChildByName(members);
    if (target !== undefined) part.target = target;
  }
}

export async function readApi(title: string): Promise<ApiReference> {
  const app = await Application.bootstrap(
    {
      name: `${title} API`,
      entryPoints: entryPoints.map(({ file }) => file.replaceAll('\\', '/')),
      tsconfig: join(root, 'tools/docs/tsconfig.typedoc.json'),
      skipErrorChecking: true,
      readme: 'none',
      excludeInternal: true,
      excludeExternals: true,
      validation: { notExported: false },
      disableGit: true,
      basePath: root,
      displayBasePath: root,
      sourceLinkTemplate: '/source/{path}.html#L{line}',
      titleLink: '/docs/reference/api.html',
      navigationLinks: { Manual: '/docs/' },
      includeHierarchySummary: false,
      highlightLanguages: ['typescript', 'json', 'bash', 'sql'],
      hideGenerator: true,
      logLevel: 'Warn',
    },
    [new TSConfigReader()],
  );
  app.converter.on(Converter.EVENT_RESOLVE_BEGIN, ({ project }) => {
    tidyModules(project);
    linkPublicNames(project);
  });
  const project = await app.convert();
  if (project === undefined) throw new Error('TypeDoc could not read the packages.');
  app.validate(project);

  const router = new KindRouter(app);
  router.buildPages(project);
  const declarations = declarationsOf(project);
  return {
    find(file, name) {
      const found = declarations.find((one) => one.name === name && one.sources?.[0]?.fileName === file);
      return found && `/api/${router.getFullUrl(found)}`;
    },
    async write() {
      await app.generateDocs(project, join(siteFolder, 'api'));
      return !app.logger.hasErrors() && !app.logger.hasWarnings();
    },
  };
}
