// The default theme with the system's fonts, diagrams, and tables that fit a phone.
import type { Theme } from 'vitepress';
import defaultTheme from 'vitepress/theme-without-fonts';
import { MermaidDiagram } from './mermaid-diagram.ts';
import './style.css';

export default {
  extends: defaultTheme,
  enhanceApp: ({ app }) => void app.component('MermaidDiagram', MermaidDiagram),
} satisfies Theme;
