// A ring buffer that starts small and doubles as needed. Adding at either end and removing from the front
// take constant time.

/**
 * The array length up to which an empty ring buffer doesn't shrink. An array of this length takes half a
 * megabyte, which is acceptable because few queues ever get this large.
 */
const idleCapacityMax = 65_536;

export class RingBuffer<T> {
  #items: (T | undefined)[] = [undefined, undefined, undefined, undefined];
  #head = 0;
  #length = 0;

  get length(): number {
    return this.#length;
  }

  push(item: T): void {
    if (this.#length === this.#items.length) this.#grow();
    this.#items[(this.#head + this.#length) & (this.#items.length - 1)] = item;
    this.#length += 1;
  }

  /** Inserts an item at the front. */
  unshift(item: T): void {
    if (this.#length === this.#items.length) this.#grow();
    this.#head = (this.#head - 1) & (this.#items.length - 1);
    this.#items[this.#head] = item;
    this.#length += 1;
  }

  shift(): T | undefined {
    if (this.#length === 0) return undefined;
    const items = this.#items;
    const item = items[this.#head];
    items[this.#head] = undefined;
    this.#head = (this.#head + 1) & (items.length - 1);
    this.#length -= 1;
    // The array is only halved each time, so that the next burst of items doesn't have to grow it from
    // scratch.
    if (this.#length === 0 && items.length > idleCapacityMax) {
      items.length /= 2;
      this.#head = 0;
    }
    return item;
  }

  /** Returns the item at this index, counted from the front. */
  at(index: number): T | undefined {
    return index < this.#length ? this.#items[(this.#head + index) & (this.#items.length - 1)] : undefined;
  }

  // The capacity is a power of two, so an index wraps with a mask.
  #grow(): void {
    const items = this.#items;
    const front = items.splice(0, this.#head);
    for (const item of front) items.push(item);
    items.length *= 2;
    this.#head = 0;
  }
}
