// Draws a Mermaid diagram in the browser. Mermaid is large, so only a page with a diagram loads it.
import { useData, withBase } from 'vitepress';
import { defineComponent, h, onMounted, ref, watch } from 'vue';

interface Mermaid {
  initialize(config: object): void;
  render(id: string, source: string): Promise<{ svg: string }>;
}

/** A diagram scrolls sideways rather than shrink below this scale, where its text would be unreadable. */
const scaleMin = 0.6;

let loading: Promise<Mermaid> | undefined;
let drawnCount = 0;

const loadMermaid = (): Promise<Mermaid> =>
  (loading ??= new Promise((resolve, reject) => {
    const script = document.createElement('script');
    script.src = withBase('/mermaid.js');
    script.onload = () => resolve(Reflect.get(window, 'mermaid') as Mermaid);
    script.onerror = () => reject(new Error(`Can't load ${script.src}.`));
    document.head.append(script);
  }));

export const MermaidDiagram = defineComponent({
  props: { source: { type: String, required: true } },
  setup(props) {
    const { isDark } = useData();
    const drawing = ref<string>();

    async function draw(): Promise<void> {
      const mermaid = await loadMermaid();
      mermaid.initialize({
        startOnLoad: false,
        suppressErrorRendering: true,
        theme: isDark.value ? 'dark' : 'neutral',
        flowchart: { nodeSpacing: 16, padding: 8 },
        sequence: {
          mirrorActors: false,
          wrap: true,
          actorMargin: 10,
          width: 170,
          height: 44,
          diagramMarginX: 8,
        },
      });
      drawing.value = (await mermaid.render(`diagram-${(drawnCount += 1)}`, props.source)).svg;
    }
    onMounted(() => watch(isDark, draw, { immediate: true }));

    // The source is shown until the diagram is drawn, and stays if it can't be.
    return () => {
      if (drawing.value === undefined) return h('pre', { class: 'diagram' }, props.source);
      const width = Number(/viewBox="\S+ \S+ (\S+)/.exec(drawing.value)?.[1]);
      return h('div', { class: 'diagram', tabindex: 0 }, [
        h('div', { style: { minWidth: `${width * scaleMin}px` }, innerHTML: drawing.value }),
      ]);
    };
  },
});
