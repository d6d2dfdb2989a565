FROM node:24-slim AS build
WORKDIR /app
COPY tarballs tarballs # #if tarballs
# #if pnpm
RUN npm install --global pnpm@__pnpmVersion__
COPY package.json pnpm-lock.yaml pnpm-workspace.yaml ./
RUN pnpm install --frozen-lockfile
COPY . .
RUN pnpm run build && CI=true pnpm prune --prod
# #else
COPY package.json package-lock.json ./
RUN npm ci --ignore-scripts
COPY . .
RUN npm run build && npm prune --omit=dev --ignore-scripts
# #end

FROM node:24-slim
WORKDIR /app
COPY --from=build /app/package.json ./
COPY --from=build /app/node_modules node_modules
COPY --from=build /app/dist dist
COPY --from=build /app/public public # #if web
# #if !postgres
RUN install -d -m 700 -o node -g node /app/data
ENV DATA_DIR=/app/data
# Mount a persistent disk here, a separate one for each node.
VOLUME /app/data
# #end
USER node
ENV NODE_ENV=production HTTP_HOST=0.0.0.0
EXPOSE 3000
# Run Node directly, because npm would not forward the stop signal in time.
# The memory reducer of V8 would cause frequent and long garbage collections on a busy node.
CMD ["node", "--no-memory-reducer", "dist/main.js"]
