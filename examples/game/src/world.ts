// The rules of the game, as functions of plain data. The world is a disc, with the sun at (0, 0).

export type Point = { x: number; y: number };
type Comet = { name: string; at: Point; target: Point; tail: Point[] };
export type World = { tick: number; comets: Comet[]; stars: Point[]; starsCreated: number };

export const tickMs = 50;
const worldRadius = 400;
const sunRadius = 44;
const distancePerTick = 12;
export const bots = ['Halley (bot)', 'Encke (bot)'];

const botDistancePerTick = 8;
const reach = 24;
const starCount = 14;
const tailMax = 12;
const sun = { x: 0, y: 0 };

const distance = (a: Point, b: Point) => Math.hypot(a.x - b.x, a.y - b.y);

/** Moves at most `length` towards a point. Whole numbers keep the patches of a view small. */
function towards(from: Point, to: Point, length: number): Point {
  const part = length > 0 ? Math.min(1, length / distance(from, to)) : 0;
  return { x: Math.round(from.x + (to.x - from.x) * part), y: Math.round(from.y + (to.y - from.y) * part) };
}

/** Returns the nth point of a sequence that covers the world evenly. */
function scatter(n: number): Point {
  const radius = 130 + ((n * 97) % 250);
  return { x: Math.round(radius * Math.cos(n * 2.4)), y: Math.round(radius * Math.sin(n * 2.4)) };
}

export const createWorld = (): World => ({ tick: 0, comets: [], stars: [], starsCreated: 0 });

/** Gives each player a comet, and removes all other comets. */
export function setPlayers(world: World, names: string[]): void {
  world.comets = names.map((name, index) => {
    const at = scatter(100 + index);
    return world.comets.find((comet) => comet.name === name) ?? { name, at, target: at, tail: [] };
  });
}

function botTarget(world: World, bot: Comet): Point {
  if (bot.tail.length >= 6) return sun;
  const prey = world.comets.flatMap(({ name, tail }) => (bots.includes(name) ? [] : tail.slice(2)));
  return [...world.stars, ...prey].toSorted((a, b) => distance(bot.at, a) - distance(bot.at, b))[0] ?? sun;
}

function move(world: World, comet: Comet): void {
  comet.at = bots.includes(comet.name)
    ? towards(comet.at, botTarget(world, comet), botDistancePerTick)
    : towards(comet.at, towards(sun, comet.target, worldRadius), distancePerTick);
  let ahead = comet.at;
  comet.tail = comet.tail.map((star) => (ahead = towards(star, ahead, distance(star, ahead) - reach)));
}

/** Takes a free star that the comet touches, and a rival's tail from the point of contact. */
function collect(world: World, comet: Comet): void {
  function take(stars: Point[], countMax: number): void {
    const index = stars.findIndex((star) => distance(star, comet.at) < reach);
    if (index >= 0) comet.tail.push(...stars.splice(index, Math.min(countMax, tailMax - comet.tail.length)));
  }
  take(world.stars, 1);
  for (const rival of world.comets) if (rival !== comet) take(rival.tail, tailMax);
}

/** Advances the world by one tick, and returns the points that players have scored in it. */
export function step(world: World): Map<string, number> {
  const points = new Map<string, number>();
  world.tick += 1;
  while (world.stars.length < starCount) world.stars.push(scatter(world.starsCreated++));
  for (const comet of world.comets) {
    move(world, comet);
    collect(world, comet);
    if (distance(comet.at, sun) < sunRadius) points.set(comet.name, comet.tail.splice(0).length ** 2);
  }
  return points;
}
