"""The Kafka Streams application of demo DS-8 as a Deployment, as examples/movie-ratings/kubernetes/README.md describes it.
test_chart.py runs the SQL half of the demo."""

import itertools
import os
import shlex
import subprocess
import time

import pytest

from demos import EXAMPLES, movie_ratings, rated_movies
from kubernetes import kubernetes
from lib.harness import ROOT, assert_becomes
from lib.page_reader import follow, reader_shell
from lib.services import Http
from sandbox import BUILDAH, sh
from stand_in_images import APPLICATION, build_java_images


def save_the_image(work):
    build_java_images(work)
    sh(f"{BUILDAH} -t movies:1 {APPLICATION}; podman save --quiet -o {work}/movies.tar movies:1")


def follow_the_guide(folder):
    (folder / "my-values.yaml").write_text(
        'image: {repository: localhost/millrace, tag: "1"}\nbrokers: {requireSeparateNodes: false}\n'
    )
    for name in "examples", "packaging":
        (folder / name).symlink_to(ROOT / name)
    variables = shlex.join(f"{name}={os.environ[name]}" for name in ("KUBECONFIG", "HOME", "NO_PROXY", "no_proxy"))
    with reader_shell() as shell:
        shell(f"export registry=localhost {variables}")
        follow((EXAMPLES / "movie-ratings/kubernetes/README.md").read_text(), shell)


def pods(field):
    return sh(f"kubectl get pods -l app=movies -o jsonpath='{{.items[*].status.{field}}}'").split()


def check_answers(ratings, when):
    """Each of the two pods has some of the movies, and answers for all of them."""
    assert_becomes(lambda: len(pods("podIP")), 2, when, 120)
    instances, expected = {f"{address}:8080" for address in pods("podIP")}, rated_movies(ratings)

    def answers(instance):
        responses = [Http(f"http://{instance}").get(f"/movies/{key}") for key in expected]
        found = [answer for status, answer in responses if status == 200]
        return [answer["movie"] for answer in found], {answer["instance"] for answer in found}

    for instance in instances:
        assert_becomes(lambda: answers(instance), (list(expected.values()), instances), when, 180)
    assert pods("containerStatuses[0].restartCount") == ["0", "0"], when


def rate(ratings, movie):
    assert Http("http://movies.default.svc.cluster.local:8080").post(f"/ratings?movie={movie}&rating=5")[0] == 200
    ratings[movie].append(5)


def rate_while_the_brokers_restart(ratings):
    sh("kubectl rollout restart statefulset millrace")
    movies = itertools.cycle(ratings)
    with subprocess.Popen(["kubectl", "rollout", "status", "statefulset", "millrace", "--timeout=5m"]) as rollout:
        while rollout.poll() is None:
            rate(ratings, next(movies))
            time.sleep(0.2)
    assert rollout.returncode == 0


@pytest.mark.kubernetes
@pytest.mark.alone
@pytest.mark.timeout(1800)
@pytest.mark.clients("kubernetes")
@pytest.mark.packages("run", "release", "containers")
def test_the_application_counts_each_rating_once(in_folder):
    ratings = movie_ratings()
    with kubernetes(save_more_images=save_the_image):
        follow_the_guide(in_folder)
        ratings[8] += [1] * 5
        check_answers(ratings, "after the guide")
        rate_while_the_brokers_restart(ratings)
        check_answers(ratings, "after a restart of the brokers")
        sh("kubectl rollout restart deployment movies; kubectl rollout status deployment movies --timeout 5m")
        check_answers(ratings, "the new pods have restored the state")
        for movie in ratings:
            rate(ratings, movie)
        check_answers(ratings, "the new pods continue to count")
