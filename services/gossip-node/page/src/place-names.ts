/** Places names beside their dots: outwards if there is room, else inwards, else not at all. */
import type { Point } from './link-path.ts';

/** Minimum distance between lines of names. */
const lineHeight = 11;

export interface Name {
  readonly text: string;
  readonly width: number;
  readonly dot: Point;
  /** Distance from the centre of the dot to the name. */
  readonly gap: number;
}

interface PlacedName extends Point {
  readonly text: string;
}

/**
 * @param taken Points that no name may cover.
 * @param pictureWidth No name crosses the picture's edge. Dots in its left half get their names on
 *   the left.
 */
export function placeNames(
  names: readonly Name[],
  taken: readonly Point[],
  pictureWidth: number,
): readonly PlacedName[] {
  const covered = [...taken];
  return names.flatMap(({ text, width, dot, gap }) => {
    const [left, right] = [dot.x - gap - width, dot.x + gap];
    const sides = dot.x < pictureWidth / 2 ? [left, right] : [right, left];
    const free = sides
      .filter((x) => x >= 0 && x + width <= pictureWidth)
      .map((x) => pointsAlong({ x, y: dot.y }, width))
      .find((line) =>
        line.every((a) => covered.every((b) => Math.hypot(a.x - b.x, a.y - b.y) > lineHeight)),
      );
    const start = free?.[0];
    if (free === undefined || start === undefined) return [];
    covered.push(...free);
    return [{ text, ...start }];
  });
}

export function pointsAlong({ x, y }: Point, width: number): readonly Point[] {
  const count = Math.ceil(width / 10) + 1;
  return Array.from({ length: count }, (_, at) => ({ x: x + Math.min(10 * at, width), y }));
}
