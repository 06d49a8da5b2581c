# SPDX-License-Identifier: Apache-2.0
"""dashboard.py SERVICE SHARDS PROMETHEUS: a Prometheus that scrapes three members of a service and
two of shards has data for every query of the dashboard and for every metric of the alerts, and no
alert fires."""
import json
import re
import subprocess
import sys
from pathlib import Path
from urllib.parse import urlencode

from members import DEPLOY, ask, free_addresses, temporary_cluster, wait_until


def api(address: str, path: str, parameters: dict[str, str]) -> dict | list:
    """Empty while Prometheus starts."""
    status, body = ask(f"http://{address}/api/v1/{path}?{urlencode(parameters)}")
    assert status in (0, 200, 503), f"{parameters}: {body}"
    return json.loads(body)["data"] if status == 200 else {}


def check(address: str) -> None:
    dashboard = json.loads((DEPLOY / "dashboard.json").read_text())
    queries = [target["expr"].replace("$__rate_interval", "1m")
               .replace("$job", "joinery-shards" if "_shards_" in target["expr"] else "joinery")
               for panel in dashboard["panels"] for target in panel.get("targets", [])]
    alerts = (DEPLOY / "alerts.yml").read_text()
    selectors = re.findall(r"joinery_(?:gossip|shards)_\w+(?:\{.*?\})?", alerts)
    assert queries and selectors
    selectors.append('count(joinery_expected_members{job="joinery"} == 3) == 3')
    for query in queries + selectors:
        wait_until(f"data for {query}",
                   lambda query=query: bool(api(address, "query", {"query": query}).get("result")))

    variable = next(each for each in dashboard["templating"]["list"] if each["name"] == "job")
    metric, label = re.fullmatch(r"label_values\((\w+), (\w+)\)", variable["query"]).groups()
    jobs = api(address, f"label/{label}/values", {"match[]": metric})
    assert jobs == ["joinery", "joinery-shards"]

    def rules() -> list[dict]:
        return api(address, "rules", {})["groups"][0]["rules"]

    wait_until("the rules are evaluated", lambda: all(each["health"] == "ok" for each in rules()))
    wait_until("no alert is pending", lambda: all(each["state"] == "inactive" for each in rules()))
    names = set(re.findall(r"alert: (\w+)", alerts))
    assert {each["name"] for each in rules()} == names
    tested = Path(__file__).with_name("alerts_test.yml").read_text()
    assert set(re.findall(r"alertname: (\w+)", tested)) == names, "an alert has no test"
    print(f"{len(queries)} queries and {len(selectors)} selectors have data")


def main(service: str, shards: str, prometheus: str) -> None:
    with temporary_cluster(service) as cluster:
        cluster.start()
        config = cluster.root / "prometheus.yml"
        address = free_addresses(1)[0]
        listens, statuses = free_addresses(2), free_addresses(2)
        jobs = {"joinery": [each.status for each in cluster.members], "joinery-shards": statuses}
        config.write_text(json.dumps({
            "global": {"scrape_interval": "1s", "evaluation_interval": "1s"},
            "rule_files": [str(DEPLOY / "alerts.yml")],
            "scrape_configs": [{"job_name": name, "static_configs": [{"targets": targets}]}
                               for name, targets in jobs.items()]}))
        nodes = [subprocess.Popen([shards, "--name", f"shards{i}", "--listen", listens[i],
                                   "--status", statuses[i], "--seed", listens[0], "--expect", "2",
                                   "--data", cluster.root], stdout=subprocess.DEVNULL)
                 for i in range(2)]
        server = subprocess.Popen([prometheus, f"--config.file={config}", "--log.level=warn",
                                   f"--storage.tsdb.path={cluster.root}/series",
                                   f"--web.listen-address={address}"])
        try:
            check(address)
        finally:
            for each in (server, *nodes):
                each.kill()
                each.wait()


if __name__ == "__main__":
    main(*sys.argv[1:])
