# What the Python libraries of library_suites.py and their tests import. RedisVL's own suite imports its clone instead.
channels: [conda-forge]
dependencies:
  - python=3.12  # conda-forge's langchain 1.2.13 allows no later one
  - click
  - email-validator
  - fastmcp=3.1
  - jinja2
  - langchain=1.2
  - langgraph=1.1
  - langgraph-checkpoint=4.0
  - more-itertools
  - orjson
  - pydantic-extra-types
  - pytest=9
  - pytest-asyncio=1
  - pytest-mock
  - pytest-timeout
  - python-dotenv
  - pytz
  - redis-py=7.1  # redisvl 0.16 allows no later one
  - redisvl=0.16
