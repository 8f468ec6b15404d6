"""A BitTorrent peer that seeds the files in `share`, and downloads those of the other peers into `downloads`.

The folder `../torrents` stands in for the website on which people publish torrents. There is no tracker: the peers find each
other by a DHT of their own, starting from the hosts in the arguments.
"""

import os
import sys
import time
from pathlib import Path

import libtorrent  # type: ignore[import-not-found]

PORT = int(os.environ["PORT"])
SHARE = Path("share")
TORRENTS = Path("../torrents")
SETTINGS = {
    "listen_interfaces": f"{os.environ['HOST']}:{PORT}",
    # These would look for peers and routers outside the cluster.
    "dht_bootstrap_nodes": "",
    "enable_lsd": False,
    "enable_upnp": False,
    "enable_natpmp": False,
    # The DHT would distrust peers whose addresses are private or close together, or that ask often.
    "dht_restrict_routing_ips": False,
    "dht_restrict_search_ips": False,
    "dht_ignore_dark_internet": False,
    "dht_block_ratelimit": 1000,
    "dht_upload_rate_limit": 1_000_000,
    # All torrents stay active, and peers return soon after a fault.
    "active_downloads": -1,
    "active_seeds": -1,
    "min_reconnect_time": 1,
    "peer_connect_timeout": 2,
    "max_failcount": 30,
}


def publish(file: Path) -> None:
    """Writes the torrent of a file, unless it has one, is empty, or is still being written."""
    torrent = TORRENTS / f"{file.name}.torrent"
    if torrent.exists() or not file.is_file() or file.stat().st_size == 0 or time.time() - file.stat().st_ctime < 1:
        return
    storage = libtorrent.file_storage()
    libtorrent.add_files(storage, str(file))
    description = libtorrent.create_torrent(storage)
    libtorrent.set_piece_hashes(description, str(SHARE))
    draft = Path("draft.torrent")
    draft.write_bytes(libtorrent.bencode(description.generate()))
    draft.rename(torrent)


def main() -> None:
    SHARE.mkdir(exist_ok=True)
    TORRENTS.mkdir(exist_ok=True)
    session = libtorrent.session(SETTINGS)
    handles = {}
    reports: dict[Path, str] = {}
    while True:
        for host in sys.argv[1:]:
            session.add_dht_node((host, PORT))
        for file in SHARE.iterdir():
            publish(file)
        for torrent in TORRENTS.glob("*.torrent"):
            if torrent not in handles:
                folder = SHARE if (SHARE / torrent.stem).exists() else "downloads"
                handles[torrent] = session.add_torrent({"ti": libtorrent.torrent_info(str(torrent)), "save_path": str(folder)})
            handles[torrent].force_dht_announce()
            status = handles[torrent].status()
            report = f"{torrent.stem}: {int(status.progress * 100)}%, peers: {status.num_peers}"
            if report != reports.get(torrent):
                print(report)
            reports[torrent] = report
        time.sleep(0.5)


if __name__ == "__main__":
    main()
