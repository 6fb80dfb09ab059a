# `docker build -t herald .`, then `docker run herald elector …`, `docker run herald node …`.
# NODE_IMAGE is any image with Node 26 or newer, npm and a shell. The classic builder suffices.
ARG NODE_IMAGE=node:26-bookworm-slim

# This stage holds only the manifests, so that a change of a source file does not reinstall the dependencies.
FROM ${NODE_IMAGE} AS manifests
WORKDIR /herald
COPY . .
RUN find . -type f ! -name package.json ! -name package-lock.json ! -name .npmrc -delete

FROM ${NODE_IMAGE} AS build
WORKDIR /herald
COPY --from=manifests /herald .
# Installs the run-time dependencies first, and then those for the build. No install script is run (CONTRIBUTING.md).
RUN npm ci --ignore-scripts --omit=dev --workspace herald \
 && rm -r node_modules/herald node_modules/@herald && mv node_modules / \
 && npm ci --ignore-scripts
COPY . .
RUN npm run generate --workspace @herald/wire && npm run build --workspace @herald/page \
 && node scripts/pack.mjs \
 && mkdir /package && tar -xzf dist-packages/herald-[0-9]*.tgz -C /package --strip-components=1

FROM ${NODE_IMAGE}
COPY --from=build /node_modules /herald/node_modules
COPY --from=build /package /herald
# A new volume takes the owner of the folder that it is mounted on. These are the mount points of docker-compose.yml.
# A volume on /certs itself takes the folders of further electors.
RUN ln -s /herald/bin/herald.js /usr/local/bin/herald \
 && ln -s /herald/bin/herald-init /usr/local/bin/herald-init && install -d -o 1000 -g 1000 /certs && cd /certs \
 && install -d -o 1000 -g 1000 -m 700 /keys authority node client operator \
      elector-1 elector-2 elector-3 etcd-1 etcd-2 etcd-3
# The user is numeric, so that an orchestrator can verify that it is not root.
USER 1000:1000
ENTRYPOINT ["herald-init", "herald"]
CMD ["--help"]
