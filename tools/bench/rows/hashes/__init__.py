"""The rows `hashes`: what shared field names save and cost."""
