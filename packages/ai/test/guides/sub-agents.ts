import { chat, durableModel, durableTools } from '../../src/index.ts';
import {
  convertToModelMessages,
  generateText,
  type LanguageModel,
  stepCountIs,
  streamText,
  tool,
  type ToolSet,
} from 'ai';
import { z } from 'zod';

export const Support = chat(
  'support',
  async (turn, { model, tools }: { model: LanguageModel; tools: ToolSet }) => {
    const delegate = tool({
      inputSchema: z.object({ task: z.string() }),
      async execute({ task }, { toolCallId }) {
        const { text } = await generateText({
          model: durableModel(turn.run, model, {
            name: `delegate ${toolCallId}`,
            retry: { exhausted: 'throw' },
          }),
          tools: durableTools(turn.run, tools),
          stopWhen: stepCountIs(8),
          prompt: task,
        });
        return text;
      },
    });
    return streamText({
      model: turn.model(model),
      tools: { delegate },
      messages: await convertToModelMessages(turn.messages),
      stopWhen: stepCountIs(8),
    });
  },
);
