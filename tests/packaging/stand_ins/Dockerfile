# ../stand_in_images.py builds each stage as an image, and provides the base images and the contexts `files`, `jdk` and `tool`.
# TieredStopAtLevel only shortens the start of the Java programs.
FROM docker.io/library/debian:12 AS eclipse-temurin
COPY --from=jdk . /jdk
ENV JAVA_HOME=/jdk PATH=/jdk/bin:/usr/sbin:/usr/bin

FROM docker.io/library/eclipse-temurin:25-jre AS maven
COPY --from=tool . /maven
ENV PATH=/maven/bin:$PATH
COPY --from=files . /root/.m2/repository
RUN find /root/.m2 -name _remote.repositories -delete && echo '<settings><offline>true</offline></settings>' >/root/.m2/settings.xml
ENV JAVA_TOOL_OPTIONS=-XX:TieredStopAtLevel=1

FROM localhost/debian-servers AS python
COPY --from=files . /wheels
ENV PIP_NO_INDEX=1 PIP_FIND_LINKS=/wheels PIP_BREAK_SYSTEM_PACKAGES=1

FROM localhost/debian-servers AS mariadb
RUN rm -r /var/lib/mysql/* && install -d -o mysql /run/mysqld && sed -i /^bind-address/d /etc/mysql/mariadb.conf.d/50-server.cnf
COPY mariadb /entrypoint
ENV LANG=C.UTF-8
USER mysql
ENTRYPOINT ["/entrypoint"]

FROM localhost/debian-servers AS postgres
RUN install -d -o postgres /run/postgresql
COPY postgres /entrypoint
ENV LANG=C.UTF-8 PGDATA=/var/lib/postgresql/data PATH=/usr/lib/postgresql/15/bin:/usr/bin
USER postgres
ENTRYPOINT ["/entrypoint"]
CMD ["postgres"]

FROM localhost/debian-servers AS nginx
CMD ["nginx", "-p", "/etc/nginx", "-g", "daemon off;"]

FROM docker.io/library/eclipse-temurin:25-jre AS neo4j
COPY --from=files lib /neo4j/lib
COPY neo4j /entrypoint
ENTRYPOINT ["/entrypoint"]

FROM docker.io/library/debian:12 AS opensearch
COPY --from=jdk . /jdk
COPY --from=files --chown=nobody libexec/opensearch /opensearch
RUN install -d -o nobody /opensearch /opensearch/plugins && echo -XX:TieredStopAtLevel=1 >>/opensearch/config/jvm.options
COPY opensearch /entrypoint
ENV OPENSEARCH_JAVA_HOME=/jdk
USER nobody
ENTRYPOINT ["/entrypoint"]

FROM docker.io/library/debian:12 AS minio
COPY --from=files bin/minio /usr/bin/
