# The image of deploy/kubernetes.yaml: `docker build -t your-registry/klamm:0.10.0 .`

FROM node:26-bookworm-slim AS build
WORKDIR /source
COPY . .
RUN npm run build
RUN npm install --global --prefix /opt/klamm --ignore-scripts ./dist/klamm-[0-9]*.tgz

FROM node:26-bookworm-slim
COPY --from=build /opt/klamm /usr/local
# A new Docker volume that is mounted here gets this owner.
RUN install -d -o 1000 -g 1000 /var/lib/klamm
WORKDIR /var/lib/klamm
# A number, because Kubernetes cannot tell from a name that the user is not root.
USER 1000:1000
# Clients, other brokers, and metrics with the probes.
EXPOSE 9092 9192 9404
# Without `metrics`, the probes would be served only inside the container.
ENV KLAMM_PROBES_HOST=0.0.0.0
# Without a shell in between, the broker gets SIGTERM and hands its partitions over.
ENTRYPOINT ["klamm"]
CMD ["broker"]
