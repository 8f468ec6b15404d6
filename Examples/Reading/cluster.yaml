mesh:
  allowed_origins: ["http://localhost:8000"]
