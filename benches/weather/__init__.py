"""The parts of benches/bad_networks.py."""
